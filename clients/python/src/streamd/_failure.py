"""The text of an exception, which the server keeps with a message and its dead letter."""

import os
import traceback

_MAX_ERROR = 4096  # the server keeps no more
_MAX_CAUSES = 5
_LIBRARY = os.path.dirname(__file__) + os.sep


def summary(error: BaseException) -> str:
    try:
        return f"{type(error).__name__}: {error}"[:_MAX_ERROR]
    except Exception:
        return type(error).__name__


def describe(error: BaseException) -> str:
    """Returns the messages first, so that the limit cuts only stacks. The server counts letters by the first line."""
    chain = [error]
    while len(chain) <= _MAX_CAUSES and (cause := _cause(chain[-1])) is not None and cause not in chain:
        chain.append(cause)
    messages = "\ncaused by ".join(summary(link)[: _MAX_ERROR // len(chain) - 16] for link in chain)
    stacks = "  caused at\n".join(map(_stack, chain))  # indented, or the server takes it for the exception
    return f"{messages}\n{stacks}"[:_MAX_ERROR].encode(errors="backslashreplace").decode()


def _stack(error: BaseException) -> str:
    """Leaves out the frames of this library, which would push those of the handler out of sight."""
    frames = traceback.extract_tb(error.__traceback__, -20)
    return "".join(traceback.format_list([frame for frame in frames if not frame.filename.startswith(_LIBRARY)]))


def _cause(error: BaseException) -> BaseException | None:
    cause = error.__cause__ if error.__suppress_context__ else error.__context__
    while isinstance(cause, BaseExceptionGroup):
        cause = cause.exceptions[0]
    return cause
