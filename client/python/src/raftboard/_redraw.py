"""Takes the old states of progress bars out of a job's output, so that they push no useful line out of its log."""

import re

MAX_ROWS, MAX_ROW_LENGTH = 100, 4 << 10  # What is larger passes as ordinary output.

_CONTROL = re.compile(r"(\x1b\[[0-?]{0,32}[@-~]|\x1b[78]|[\r\n\b])")


class Rows:
    """A small model of a terminal.

    It holds the unfinished line, and the rows above it to which the cursor has returned.
    """

    def __init__(self) -> None:
        self._rows = [""]
        self._row = 0  # The index of the cursor's row.
        self._lines = 0  # The lines that have ended since the cursor last moved up.
        self._back = False  # The cursor has gone back, so the next text replaces its row.

    def __bool__(self) -> bool:
        return any(self._rows)

    def flush(self) -> str:
        text = "\n".join(self._rows)
        self._rows = [""]
        self._row = 0
        return text

    def write(self, text: str) -> str:
        """Return the output that is final."""
        # The split gives plain text at even positions, and a control code at each odd one.
        parts = enumerate(_CONTROL.split(text))
        return "".join(self._obey(part) if n % 2 else self._print(part, bool(part.strip())) for n, part in parts)

    def _print(self, text: str, visible: bool) -> str:
        if not self._back:
            self._rows[self._row] += text
        # Only visible text replaces the row. So a bar that is erased with spaces keeps its last state.
        elif visible:
            self._rows[self._row] = "\r" + text
            self._back = False
        return self.flush() if len(self._rows[self._row]) > MAX_ROW_LENGTH else ""

    def _obey(self, code: str) -> str:
        """Apply a control character or an ANSI escape sequence, and return the output that has become final."""
        # How many rows the cursor moves. "H" goes to the top of the screen, which is taken as the start of the drawing.
        # Other codes have the number in front of their last letter, and the default is 1.
        distance = self._lines if code[-1] == "H" else int(code[2:-1]) if code[2:-1].isdigit() else 1
        if code == "\n":
            return self._newline()
        if code == "\b":
            self._rows[self._row] = self._rows[self._row][:-1]
            return ""
        if code[-1] in "AFH":  # The cursor moves up. Empty rows stand for those that are final already.
            self._rows[:0] = [""] * min(distance - self._row, MAX_ROWS - len(self._rows))
            self._row = max(self._row - distance, 0)
            self._lines = 0
        elif code[-1] in "BE":  # The cursor moves down.
            self._row = min(self._row + distance, len(self._rows) - 1)
        elif code[-1] in "\rGDu8":  # The cursor moves back within its row.
            pass
        else:  # Any other code, such as a color, is kept as text.
            return self._print(code, visible=False)
        self._back = True
        return ""

    def _newline(self) -> str:
        self._lines += 1
        self._back = self._row < len(self._rows) - 1  # There is a row below, which the next text replaces.
        if self._back:
            self._row += 1
            return ""
        # Far more lines have ended since the cursor last moved up than the drawing has rows, so the drawing is over.
        if self._lines > 2 * self._row:
            return self.flush() + "\n"
        # Scroll by one row, which makes the top row final.
        self._rows.append("")
        return self._rows.pop(0) + "\n"
