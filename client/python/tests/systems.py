"""What the tests do differently on Windows, and on free-threaded Python."""

import ctypes
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

import pytest

IS_WINDOWS = sys.platform == "win32"
IS_WINE = IS_WINDOWS and hasattr(ctypes.windll.ntdll, "wine_get_version")
# The scripts of tools/ cannot install LangGraph and Pydantic there.
LACKS_LIBRARIES = IS_WINDOWS or bool(sysconfig.get_config_var("Py_GIL_DISABLED"))
OWN_SIGNAL = signal.SIGBREAK if IS_WINDOWS else signal.SIGUSR1  # The package leaves it alone.

# Ctrl-C reaches all processes of a console, so a program that is to get it needs its own.
OWN_CONSOLE = subprocess.CREATE_NO_WINDOW if IS_WINDOWS else 0

_PRESS_CTRL_C = """
import ctypes, sys
kernel = ctypes.windll.kernel32
kernel.SetConsoleCtrlHandler(None, True)
if not (kernel.AttachConsole(int(sys.argv[1])) and kernel.GenerateConsoleCtrlEvent(0, 0)):
    raise ctypes.WinError()
"""

if IS_WINDOWS:  # A build service may have turned Ctrl-C off, which children inherit.
    ctypes.windll.kernel32.SetConsoleCtrlHandler(None, False)


def send_signal(program, number):
    if IS_WINDOWS and number == signal.SIGINT:
        command = [sys.executable, "-S", "-c", _PRESS_CTRL_C, str(program.pid)]
        subprocess.run(command, creationflags=subprocess.DETACHED_PROCESS, check=True, timeout=60)
    else:
        program.send_signal(number)


def status_after(number):
    """The exit status of a program that a signal has ended."""
    return 0xC000013A if IS_WINDOWS else -number


def _can_link():
    with tempfile.TemporaryDirectory() as folder:
        try:
            (link := Path(folder, "link")).symlink_to("target")
        except OSError:
            return False
        return link.is_symlink()


def needs_unix(reason):
    return pytest.mark.skipif(IS_WINDOWS, reason=reason)


def needs_program(name):
    return pytest.mark.skipif(not shutil.which(name), reason=f"{name} is not installed")


CAN_LINK = _can_link()

needs_fork = needs_unix("Windows has no fork")
needs_sigterm = needs_unix("Windows cannot send SIGTERM")
needs_shell = needs_unix("the test runs a script for a Unix shell")
needs_links = pytest.mark.skipif(not CAN_LINK, reason="this user or system cannot create symbolic links")
