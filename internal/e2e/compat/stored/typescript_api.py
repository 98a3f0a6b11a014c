"""Lists the changes that break programs written against a released TypeScript package.

    typescript_api.py describe PACKAGE > API.json
    typescript_api.py compare NEW.json < OLD.json
    typescript_api.py prove < API.json    plants changes in the API of 0.5.0, which compare must judge rightly

An API is the package's declaration files. compare writes a line of TypeScript for each released name and method, and
lets the compiler judge it. A record or a set of options may change as far as the signatures that use it still fit.
$NODE_MODULES holds the package's development dependencies.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

Api = dict[str, str]

NODE_MODULES = Path(os.environ["NODE_MODULES"])
IMPORTS = [
    'import * as Old from "./old/index.js";',
    'import * as New from "./new/index.js";',
    'import type { Changes, Lost, Probe } from "./typescript_api.js";',
]

# The changes that prove() plants. Each row of BREAKING has the name that compare() must report, a piece of the
# declarations, and what takes its place. The rows of HARMLESS have no name, because nothing must be reported.
BREAKING = [
    ("Permanent", "PauseWorker, Permanent,", "PauseWorker,"),
    ("Stored", "export type Stored", "type Stored"),
    ("Board.prompt", "prompt(): Promise<string>;", ""),
    ("Board.close", "close()", "close(force: boolean)"),
    ("Board.search", "offset?: number;", ""),
    ("Board.set", 'ifVersion?: number | "*"', "ifVersion?: number"),
    ("Board.post", "existing: number", "existing?: number"),
    ("Board.results", "input: Input;\n    result: Result;", "input: Result;\n    result: Input;"),
    ("Job.step", "step<T>", "step<T, Other>"),
    ("Job.count", "amount: number | undefined", "amount: number"),
    ("WorkOptions", "rideOutMs?: number;", ""),
    ("RetryAfter", ", reason?: string)", ")"),
]
HARMLESS = [
    ("rideOutMs?: number;", "rideOutMs?: number | string; added?: boolean;"),
    ("existing: number;", "existing: number; added: number;"),
    ("close()", "added(): void; close(force?: boolean)"),
]


def tsc(folder: Path, *flags: str) -> subprocess.CompletedProcess[str]:
    (folder / "node_modules").symlink_to(NODE_MODULES)
    command = [str(NODE_MODULES / ".bin/tsc"), "--pretty", "false", *flags]
    return subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False)


def describe(package: str) -> Api:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shutil.copytree(package, folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("node_modules", "dist"))
        compiled = tsc(folder, "--emitDeclarationOnly", "--removeComments")
        if compiled.returncode:
            sys.exit(f"{package} does not compile:\n{compiled.stdout}")
        return {str(file.relative_to(folder / "dist")): file.read_text() for file in folder.glob("dist/**/*.d.ts")}


def exported(api: Api) -> Iterator[tuple[str, str, str]]:
    """Yield the kind, the name and the remaining text of each declaration that the package exports."""
    for line in api["index.d.ts"].splitlines():
        if line == 'export * as default from "./index.js";':
            continue  # It only repeats the other names.
        export = re.fullmatch(r'export (?:type )?(?:\*|\{ (.*) \}) from "\./(.*)\.js";', line)
        if export is None:
            sys.exit(f"teach typescript_api.py this form of export: {line}")
        found = re.findall(r"^export (?:declare )?(\w+) (\w+)(.*(?:\n[ }].*)*)", api[f"{export[2]}.d.ts"], re.MULTILINE)
        declarations = {name: (kind, name, rest) for kind, name, rest in found}
        for name in export[1].split(", ") if export[1] else declarations:
            yield declarations[name.removeprefix("type ")]


def type_arguments(rest: str) -> set[str]:
    """Give the shortest and the longest list of type arguments for the declaration that continues with this text."""
    listed = re.match(r"<(.*?)>(?:\(| \{| = | extends )", rest)
    parameters = listed[1].split(", ") if listed else []
    probes = ["any" if " extends " in text else f"Probe<{place}>" for place, text in enumerate(parameters)]
    required = sum(" = " not in text for text in parameters)
    return {f"<{', '.join(some)}>" if some else "" for some in (probes[:required], probes)}


def checks(api: Api) -> Iterator[tuple[str, str]]:
    """Yield names, each with a line that compiles only if the new API has kept that name compatible."""
    for kind, name, rest in exported(api):
        for arguments in type_arguments(rest):
            old, new = f"Old.{name}{arguments}", f"New.{name}{arguments}"
            if kind in ("interface", "type"):
                yield name, demand_none(f'Lost<{old}, {new}, "">')
            else:
                yield name, demand_none(f"Changes<typeof {old}, typeof {new}>")
            for method, signature in re.findall(r"^    (?!constructor)(\w+)([<(].*)", rest, re.MULTILINE):
                for own in type_arguments(signature):
                    changes = f"Changes<typeof was.{method}{own}, typeof now.{method}{own}>"
                    yield f"{name}.{method}", demand_none(changes, f"was: {old}, now: {new}, ")


def demand_none(changes: str, parameters: str = "") -> str:
    # The type `changes` is a union of sentences that describe breaking changes, or `never` if there are none. Only
    # `never` can be returned as "kept", so the compiler reports any sentence in its error message.
    return f'({parameters}changes: {changes}): "kept" => changes;'


def compare(old: Api, new: Api) -> set[tuple[str, str]]:
    names, lines = zip(*[("the package", line) for line in IMPORTS], *checks(old), strict=True)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for side, api in ("old", old), ("new", new):
            for file, text in api.items():
                (folder / side / file).parent.mkdir(parents=True, exist_ok=True)
                # A class with private members would fit only itself.
                (folder / side / file).write_text(text.replace("#private;", ""))
        shutil.copy(Path(__file__).with_suffix(".ts"), folder)
        (folder / "check.ts").write_text("\n".join(lines))
        flags = "--noEmit --strict --skipLibCheck --noErrorTruncation --module nodenext --lib es2023 --types node"
        compiled = tsc(folder, *flags.split(), "check.ts")
    # Each error quotes the sentences in which typescript_api.ts describes the breaking changes. If there are
    # several, the compiler repeats one of them in an indented second line, and the pattern takes that line instead.
    errors = re.findall(r"^check\.ts\((\d+),\d+\): error \w+: (?:.*\n  )?(.*)", compiled.stdout, re.MULTILINE)
    if compiled.returncode and not errors:
        sys.exit(f"the comparison does not compile:\n{compiled.stdout}")
    wrapping = r"""^Type '(.*)' is not assignable to type '"kept"'\.$"""
    return {(names[int(line) - 1], re.sub(wrapping, r"\1", message)) for line, message in errors}


def planted(api: Api, edits: list[tuple[str, str]]) -> Api:
    for before, after in edits:
        if not any(before in text for text in api.values()):
            sys.exit(f"these declarations lack {before!r}: give those of 0.5.0")
        api = {file: text.replace(before, after) for file, text in api.items()}
    return api


def prove(api: Api) -> None:
    if alarms := compare(api, planted(api, HARMLESS)):
        sys.exit(f"the comparison refuses harmless changes: {alarms}")
    broken = planted(api, [(before, after) for _, before, after in BREAKING])
    if missed := {name for name, _, _ in BREAKING} - {name for name, _ in compare(api, broken)}:
        sys.exit(f"the comparison misses the planted changes of {missed}")


def main() -> None:
    match sys.argv[1:]:
        case ["describe", package]:
            json.dump(describe(package), sys.stdout, sort_keys=True)
        case ["compare", path]:
            for name, change in sorted(compare(json.load(sys.stdin), json.loads(Path(path).read_text()))):
                print(f"TypeScript: {name}: {change}")
        case ["prove"]:
            prove(json.load(sys.stdin))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
