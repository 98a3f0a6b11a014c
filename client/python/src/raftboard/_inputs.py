"""Parses an item's input into the type that a worker has named."""

from collections.abc import Mapping, Sequence
from types import UnionType
from typing import TYPE_CHECKING, Any, TypeAlias, get_origin

from ._causes import Permanent, StopWork
from ._values import from_json, places_of

if TYPE_CHECKING:  # Type checkers bring this module along. The TypeVar of Python takes a default only from 3.13 on.
    from typing_extensions import TypeVar

    Input = TypeVar("Input", covariant=True, default=Any)
    # What an input can be if nothing parses it. The bound admits a TypedDict, and refuses any other class.
    Json = TypeVar("Json", bound=Mapping[str, object] | Sequence[object] | float | None, default=Any)
else:
    from typing import TypeVar

    Input = TypeVar("Input", covariant=True)
    Json = TypeVar("Json")

InputType: TypeAlias = type[Input] | UnionType


def check_input_type(hint: object) -> None:
    """Refuse what is no type, because it would let every input pass unparsed."""
    if not (hint is None or isinstance(hint, type) or get_origin(hint)):
        raise TypeError(f"input is the type of the items' values, and not {hint!r:.60}: write input=YourClass")


def parse_input(hint: Any, value: Any) -> Any:
    name = hint.__name__ if isinstance(hint, type) else str(hint)
    try:
        return from_json(hint, value, exact=True)
    except NameError as error:  # Every item would meet this, and none is to blame.
        raise StopWork(f"the fields of {name} cannot be read ({error}): define their types in its module") from error
    except Exception as error:  # A class may refuse a value with any exception.
        advice = "correct it with board.edit(key, value=...), and retry the item"
        raise Permanent(f"the input does not fit {name}: {_misfit(error):.300}; {advice}") from error


def _misfit(error: Exception) -> str:
    places, problem = places_of(error), str(error)
    if hasattr(error, "error_count") and hasattr(error, "errors"):  # Pydantic's own text takes many lines.
        first = error.errors()[0]
        places, problem = [*places, *first["loc"]], first["msg"]
    path = "".join(f"[{place}]" if isinstance(place, int) else f".{place:.60}" for place in places)
    return f"input{path}: {problem}"
