"""The structure of the package."""

import ast
import graphlib
import importlib.util
import unittest
from collections.abc import Iterator
from pathlib import Path

import streamd


def imports(file: Path, package: str) -> Iterator[str]:
    """Also yields the imports in functions and under TYPE_CHECKING."""
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield module
            yield from (f"{module}.{alias.name}" for alias in node.names)


class Imports(unittest.TestCase):
    def test_no_circle(self) -> None:
        root = Path(streamd.__file__).parent
        graph = {}
        for file in root.rglob("*.py"):
            package = ".".join(file.parent.relative_to(root.parent).parts)
            graph[f"{package}.{file.stem}".removesuffix(".__init__")] = set(imports(file, package))
        self.assertIn("streamd._state", graph["streamd._worker"])
        graphlib.TopologicalSorter(graph).prepare()
