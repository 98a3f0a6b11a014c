"""Lists the changes that break programs written against a released Python package.

    python_api.py describe SRC > API.json
    python_api.py compare NEW.json < OLD.json

It inspects the imported packages, because the blocking client makes its methods from those of the asyncio client.
"""

import importlib
import inspect
import json
import re
import sys
from collections.abc import Iterator
from inspect import Parameter
from pathlib import Path
from typing import Any, TypedDict

POSITIONAL = "POSITIONAL_ONLY", "POSITIONAL_OR_KEYWORD"
VARIADIC = "VAR_POSITIONAL", "VAR_KEYWORD"


class Argument(TypedDict):
    place: int
    kind: str
    default: str | None


class Description(TypedDict):
    kind: str
    bases: list[str]
    parameters: dict[str, Argument]


def exported(src: str) -> dict[str, Any]:
    """Map each public name of the package and of its public modules, and each member of a class, to its value."""
    sys.path.insert(0, src)
    found: dict[str, Any] = {}
    for path in ["raftboard", *(f"raftboard.{file.stem}" for file in Path(src).glob("raftboard/[a-z]*.py"))]:
        module = importlib.import_module(path)
        own = [name for name, value in vars(module).items() if getattr(value, "__module__", "") == path]
        for name in getattr(module, "__all__", [name for name in own if not name.startswith("_")]):
            value = found[f"{path}.{name}"] = getattr(module, name)
            if inspect.isclass(value):
                found |= {f"{path}.{name}.{member}": it for member, it in members(value).items()}
    return found


def members(cls: type) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        if base.__module__.startswith("raftboard"):
            attributes = [
                *inspect.get_annotations(base),
                *re.findall(r"self\.(\w+)(?:: .*)? = ", inspect.getsource(base)),
            ]
            found |= dict.fromkeys(attributes)
            for name, value in vars(base).items():
                if inspect.isroutine(value) or not name.startswith("_"):
                    found[name] = getattr(base, name)
    return {name: value for name, value in found.items() if not name.startswith("_") or name.endswith("__")}


def kind(value: Any) -> str:
    for test in inspect.isclass, inspect.iscoroutinefunction, inspect.isasyncgenfunction, inspect.isroutine:
        if test(value):
            return test.__name__.removeprefix("is")
    return "attribute"


def default(parameter: Parameter) -> str | None:
    return None if parameter.default is Parameter.empty else re.sub(r" at 0x\w+", "", repr(parameter.default))


def describe(value: Any) -> Description:
    bases = value.__mro__ if inspect.isclass(value) else ()
    parameters = list(inspect.signature(value).parameters.values()) if inspect.isroutine(value) else []
    return Description(
        kind=kind(value),
        bases=[base.__name__ for base in bases if not base.__name__.startswith("_")],
        parameters={p.name: Argument(place=i, kind=p.kind.name, default=default(p)) for i, p in enumerate(parameters)},
    )


def changes(old: Description, new: Description | None) -> Iterator[str]:
    if new is None:
        yield "is gone"
    elif old["kind"] != new["kind"]:
        yield f"was a {old['kind']}, and is a {new['kind']}"
    else:
        yield from (f"is no longer a {base}" for base in old["bases"] if base not in new["bases"])
        yield from parameter_changes(old["parameters"], new["parameters"])


def parameter_changes(old: dict[str, Argument], new: dict[str, Argument]) -> Iterator[str]:
    for name, was in old.items():
        same = new.get(name)
        if same is None:
            yield f"has lost the parameter {name}"
        # A parameter may change its kind only to POSITIONAL_OR_KEYWORD, and *args and **kwargs may not at all.
        elif same["kind"] != was["kind"] and (same["kind"] != "POSITIONAL_OR_KEYWORD" or was["kind"] in VARIADIC):
            yield f"takes {name} as {same['kind']}"
        elif was["kind"] in POSITIONAL and same["place"] != was["place"]:
            yield f"has moved the parameter {name}"
        elif was["default"] is not None and same["default"] != was["default"]:
            yield f"has changed the default of {name} from {was['default']} to {same['default'] or 'no default'}"
    for name, added in new.items():
        if name not in old and added["default"] is None and added["kind"] not in VARIADIC:
            yield f"requires the new parameter {name}"


def main() -> None:
    match sys.argv[1:]:
        case ["describe", src]:
            json.dump({name: describe(value) for name, value in exported(src).items()}, sys.stdout, sort_keys=True)
        case ["compare", path]:
            new = json.loads(Path(path).read_text())
            for name, old in json.load(sys.stdin).items():
                for change in changes(old, new.get(name)):
                    print(f"Python: {name} {change}")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
