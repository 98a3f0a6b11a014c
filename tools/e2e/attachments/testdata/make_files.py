"""make_files.py COUNT LARGEST writes files of five formats, from LARGEST bytes down to 100 KB.

The first two have the full size, and do not compress.
"""

import math
import random
import sqlite3
import struct
import sys
import wave
import zipfile
import zlib
from pathlib import Path


def write_pdf(path: Path, size: int) -> None:
    side = math.isqrt(size)
    draw = b"595 0 0 595 0 0 cm /Scan Do"
    objects = [
        b"<</Type/Catalog/Pages 2 0 R>>",
        b"<</Type/Pages/Kids[3 0 R]/Count 1>>",
        b"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 595]/Contents 4 0 R/Resources<</XObject<</Scan 5 0 R>>>>>>",
        b"<</Length %d>>stream\n%b\nendstream" % (len(draw), draw),
        b"<</Subtype/Image/Width %d/Height %d/ColorSpace/DeviceGray/BitsPerComponent 8" % (side, side)
        + b"/Length %d>>stream\n%b\nendstream" % (side * side, random.randbytes(side * side)),
    ]
    body, index = b"%PDF-1.4\n", b"xref\n0 6\n0000000000 65535 f \n"
    for number, text in enumerate(objects, 1):
        index += b"%010d 00000 n \n" % len(body)
        body += b"%d 0 obj\n%b\nendobj\n" % (number, text)
    path.write_bytes(body + index + b"trailer<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n" % len(body))


def write_png(path: Path, size: int) -> None:
    side = math.isqrt(size)
    header = struct.pack(">IIB4x", side, side, 8)
    rows = zlib.compress(b"".join(b"\0" + random.randbytes(side) for _ in range(side)), 0)
    with path.open("wb") as file:
        file.write(b"\x89PNG\r\n\x1a\n")
        for chunk in b"IHDR" + header, b"IDAT" + rows, b"IEND":
            file.write(struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)))


def write_wav(path: Path, size: int) -> None:
    with wave.open(str(path), "wb") as sound:
        sound.setparams((1, 2, 44100, 0, "NONE", ""))
        sound.writeframes(random.randbytes(size // 2 * 2))


def write_zip(path: Path, size: int) -> None:
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("ids.txt", random.randbytes(size // 2).hex("\n", 32))


def write_sqlite(path: Path, size: int) -> None:
    with sqlite3.connect(path) as database:
        database.execute("create table vectors (vector blob)")
        database.executemany("insert into vectors values (?)", ([random.randbytes(1000)] for _ in range(size // 1024)))


count, largest = map(int, sys.argv[1:])
random.seed(1)
for i in range(count):
    write = (write_pdf, write_png, write_wav, write_zip, write_sqlite)[i % 5]
    share = (100_000 / largest) ** (max(i - 1, 0) / (count - 2))
    write(Path(f"{i:03}.{write.__name__.removeprefix('write_')}"), int(largest * share))
