"""Calls of Windows for which the standard library has no function."""

import ctypes
import msvcrt
import os
import sys
from collections.abc import Callable
from ctypes import wintypes

assert sys.platform == "win32"  # Type checkers then skip the rest on other systems.

_CTRL_C_EVENT = 0
_APPEND_AND_READ_ATTRIBUTES = 0x84
_SHARE_ALL = 7
_OPEN_ALWAYS = 4

_kernel = ctypes.WinDLL("kernel32", use_last_error=True)
_kernel.CreateFileW.restype = ctypes.c_ssize_t


def open_for_appending(path: str, _flags: int) -> int:
    """An opener for `open` whose writes always go to the end of the file.

    On Windows, O_APPEND only seeks before it writes, so two processes could write to the same place.
    """
    handle = _kernel.CreateFileW(path, _APPEND_AND_READ_ATTRIBUTES, _SHARE_ALL, None, _OPEN_ALWAYS, 0, None)
    if handle == -1:
        raise ctypes.WinError(ctypes.get_last_error())
    return msvcrt.open_osfhandle(handle, os.O_APPEND | os.O_NOINHERIT)


class CtrlCListener:
    """Calls a function in a new thread, before Python hears of Ctrl-C. If it returns True, Python never does."""

    def __init__(self, function: Callable[[], bool]) -> None:
        routine = ctypes.WINFUNCTYPE(wintypes.BOOL, wintypes.DWORD)
        self._routine = routine(lambda event: event == _CTRL_C_EVENT and function())

    def listen(self, on: bool) -> None:
        _kernel.SetConsoleCtrlHandler(self._routine, on)
