"""A build backend (PEP 517 and 660) that downloads nothing, so that pip works without a package index."""

import base64
import hashlib
import io
import sys
import tarfile
import zipfile
from pathlib import Path

try:
    import tomllib
except ImportError:  # pip runs this file before it looks at requires-python.
    sys.exit(
        f"raftboard needs Python 3.11 or later, and this is Python {sys.version.split()[0]}. "
        "Install it with a newer one, as in: python3.11 -m pip install ..."
    )

ROOT = Path(__file__).resolve().parent.parent
SOURCE = ROOT / "src"
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
NAME = f"{PROJECT['name']}-{PROJECT['version']}"
WHEEL = b"Wheel-Version: 1.0\nGenerator: raftboard_build\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return _write_wheel(wheel_directory, _read(SOURCE, "**/*.py", "**/py.typed"))


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    line = bytes(SOURCE)
    if sys.platform == "win32" and not line.isascii():  # Python 3.11 reads the file in the system's code page.
        line = f"import sys; sys.path.append({str(SOURCE)!a})".encode()
    return _write_wheel(wheel_directory, {"raftboard.pth": line + b"\n"})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    files = _read(ROOT, "pyproject.toml", "backend/*.py", "src/**/*.py", "src/**/py.typed")
    files["PKG-INFO"] = _metadata()
    path = Path(sdist_directory, f"{NAME}.tar.gz")
    with tarfile.open(path, "w:gz") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(f"{NAME}/{name}")
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return path.name


def _read(folder: Path, *patterns: str) -> dict[str, bytes]:
    paths = sorted(path for pattern in patterns for path in folder.glob(pattern))
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in paths}


def _metadata() -> bytes:
    lines = [
        "Metadata-Version: 2.2",
        f"Name: {PROJECT['name']}",
        f"Version: {PROJECT['version']}",
        f"Summary: {PROJECT['description']}",
        f"Requires-Python: {PROJECT['requires-python']}",
    ]
    for extra, packages in PROJECT["optional-dependencies"].items():
        lines.append(f"Provides-Extra: {extra}")
        lines += [f'Requires-Dist: {package}; extra == "{extra}"' for package in packages]
    return "\n".join([*lines, ""]).encode()


def _write_wheel(folder: str, files: dict[str, bytes]) -> str:
    info = f"{NAME}.dist-info"
    files = {**files, f"{info}/METADATA": _metadata(), f"{info}/WHEEL": WHEEL}
    record = ""
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{name},sha256={digest},{len(data)}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    path = Path(folder, f"{NAME}-py3-none-any.whl")
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            member = zipfile.ZipInfo(name)  # Its fixed date makes the wheel reproducible.
            member.external_attr = 0o100644 << 16
            wheel.writestr(member, data, zipfile.ZIP_DEFLATED)
    return path.name
