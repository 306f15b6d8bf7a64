"""Prints the public names of the package streamd in a folder. libraries_test.go explains the lines."""

import ast
import importlib
import inspect
import sys
import typing
from collections.abc import Callable, Iterator
from typing import Any


def describe_keys(name: str, options: Any) -> Iterator[str]:
    for key in options.__annotations__:
        yield f"{name} takes {key}"
    for key in options.__required_keys__:
        yield f"{name} requires {key}"


def describe_function(name: str, function: Callable[..., object]) -> Iterator[str]:
    yield f"{name} is {'a coroutine' if inspect.iscoroutinefunction(function) else 'a function'}"
    parameters = [p for p in inspect.signature(function, eval_str=True).parameters.values() if p.name != "self"]
    for position, p in enumerate(parameters, 1):
        if p.kind == p.VAR_KEYWORD and typing.get_origin(p.annotation) is typing.Unpack:
            yield from describe_keys(name, typing.get_args(p.annotation)[0])
        elif p.kind in (p.VAR_POSITIONAL, p.VAR_KEYWORD):
            yield f"{name} takes {p.kind.description} arguments"
        else:
            if p.kind != p.POSITIONAL_ONLY:
                yield f"{name} takes {p.name}"
            if p.kind != p.KEYWORD_ONLY:
                yield f"{name} takes {p.name} as argument {position}"
            if p.default is p.empty:
                yield f"{name} requires {p.name}"


def members_of(cls: type) -> Iterator[str]:
    """Yields the public members, with special methods and the attributes that methods assign."""
    names = {*vars(cls), *inspect.get_annotations(cls)}
    for node in ast.walk(ast.parse(inspect.getsource(cls))):
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and ast.unparse(node.value) == "self":
            names.add(node.attr)
    for name in names:
        if not name.startswith("_") or (name.endswith("__") and inspect.isfunction(vars(cls).get(name))):
            yield name


def describe_class(name: str, cls: type) -> Iterator[str]:
    for base in cls.__mro__:
        if base is not cls and not base.__name__.startswith("_"):
            yield f"{name} extends {base.__name__}"
        if base.__module__.startswith("streamd"):
            for member in members_of(base):
                if (name, member) != ("Worker", "__init__"):  # its arguments have private types
                    yield from describe(f"{name}.{member}", getattr(cls, member, None))


def describe(name: str, value: Any) -> Iterator[str]:
    yield name
    if typing.is_typeddict(value):
        yield from describe_keys(name, value)
    elif inspect.isclass(value):
        yield from describe_class(name, value)
    elif inspect.isroutine(value):
        yield from describe_function(name, value)


sys.path.insert(0, sys.argv[1])
package = importlib.import_module("streamd")
for public in package.__all__:
    print(*describe(public, getattr(package, public)), sep="\n")
