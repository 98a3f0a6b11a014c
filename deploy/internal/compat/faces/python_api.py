"""Usage: python_api.py OLD_SRC NEW_SRC. Lists the changes that break programs written against the old package.

It inspects the imported packages, because the blocking client makes its methods from those of the asyncio client.
"""

import importlib
import inspect
import re
import sys
from collections.abc import Iterator
from inspect import Parameter
from pathlib import Path
from typing import Any

POSITIONAL = Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD
VARIADIC = Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD


def exported(src: str) -> dict[str, Any]:
    """Map each public name of the package and of its public modules, and each member of a class, to its value."""
    for name in [name for name in sys.modules if name.partition(".")[0] == "raftboard"]:
        del sys.modules[name]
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


def changes(old: Any, new: Any) -> Iterator[str]:
    if kind(old) != kind(new):
        yield f"was a {kind(old)}, and is a {kind(new)}"
    elif inspect.isclass(old):
        bases = {base.__name__ for base in new.__mro__}
        for base in old.__mro__:
            if base.__name__ not in bases and not base.__name__.startswith("_"):
                yield f"is no longer a {base.__name__}"
    elif inspect.isroutine(old):
        yield from parameter_changes(inspect.signature(old), inspect.signature(new))


def parameter_changes(old: inspect.Signature, new: inspect.Signature) -> Iterator[str]:
    def default(parameter: Parameter) -> str:
        return re.sub(r" at 0x\w+", "", repr(parameter.default))

    now = list(new.parameters.values())
    for place, was in enumerate(old.parameters.values()):
        same = new.parameters.get(was.name)
        if same is None:
            yield f"has lost the parameter {was.name}"
        elif same.kind != was.kind and (same.kind != Parameter.POSITIONAL_OR_KEYWORD or was.kind in VARIADIC):
            yield f"takes {was.name} as {same.kind.description}"
        elif was.kind in POSITIONAL and now.index(same) != place:
            yield f"has moved the parameter {was.name}"
        elif was.default is not Parameter.empty and default(same) != default(was):
            yield f"has changed the default of {was.name} from {default(was)} to {default(same)}"
    for added in now:
        if added.name not in old.parameters and added.default is Parameter.empty and added.kind not in VARIADIC:
            yield f"requires the new parameter {added.name}"


def main() -> None:
    old, new = exported(sys.argv[1]), exported(sys.argv[2])
    broken = [f"{name} is gone" for name in old if name not in new]
    broken += [f"{name} {change}" for name in old if name in new for change in changes(old[name], new[name])]
    if broken:
        sys.exit("\n".join([*broken, "keep the old names and parameters, and add new ones beside them"]))
    print(f"all {len(old)} Python names of the release are kept")


if __name__ == "__main__":
    main()
