"""Rewrites the code that messages quote in backticks, from the blocking form to the form for asyncio."""

import ast
import re


def for_caller(text: str, is_async: bool) -> str:
    return re.sub(r"`([^`]*\bboard\.[^`]*)`", _rewrite, text) if is_async else text


def _rewrite(quoted: re.Match[str]) -> str:
    try:
        tree = ast.parse(quoted[1])
    except SyntaxError:  # It is a command, or a part of a statement.
        return quoted[0]
    code = ast.unparse(ast.fix_missing_locations(_Awaiting().visit(tree)))
    return "`" + re.sub(r"\n +", " ", code).replace("\n", "; ") + "`"


def _calls_board(node: ast.expr) -> bool:
    return isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[0] in ("board", "lease")


class _Awaiting(ast.NodeTransformer):
    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        return ast.Await(node) if _calls_board(node) else node

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        node.is_async = _calls_board(node.iter)
        return node if node.is_async else self.generic_visit(node)

    def visit_For(self, node: ast.For) -> ast.AST:
        return ast.AsyncFor(node.target, node.iter, [self.visit(line) for line in node.body], [])

    def visit_With(self, node: ast.With) -> ast.AST:
        return ast.AsyncWith(node.items, [self.visit(line) for line in node.body])
