"""Three rules for expressions in C, C++ and HIP: no comma operator outside of `for`, no nested `?:`, and at most four terms
in a condition.

The rules read a tree of tokens and brackets, because a compiler would need each file's flags and minutes, and would see one
branch of each #if. Without the types a few forms are ambiguous, such as `LIST(int) a = 0, b = 0;`. These pass.
Arguments and subscripts are expressions of their own: `a ? f(b ? 1 : 2) : 3` isn't nested.
"""
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

SUFFIXES = (".c", ".h", ".inc", ".cpp", ".hpp", ".cu", ".cuh", ".hip")
MAX_TERMS = 4

TOKEN = re.compile(r"""(?P<blank>(?:[^\S\n]|\\\n|//[^\n]*|/\*.*?\*/)*)
                       (?P<text>(?:u8|[uUL])?R"(?P<mark>[^\s(]*)\(.*?\)(?P=mark)" | "(?:\\.|[^"\\\n])*" | '(?:\\.|[^'\\\n])*'
                        | \d[\w.']* | \w+(?:\ *\#\#\ *\w+)* | \.\.\. | <<< | (?:<<|>>|[-+*/%&|^<>=!])= | << | && | \|\| | :: | -> | . | \Z)""",
                   re.S | re.X)
CLOSERS = {"(": ")", "[": "]", "{": "}"}
CONTROLS = {"if", "for", "while", "switch"}
BEFORE_EXPRESSION = {"return", "else", "do", "case", "throw", "delete"}
ASSIGNMENTS = {"=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
RECORDS = {"struct", "union", "enum", "class"}
TYPE_WORDS = {*RECORDS, "void", "bool", "char", "short", "int", "long", "float", "double", "signed", "unsigned", "const", "auto"}


class Finding(NamedTuple):
    lines: range
    what: str


@dataclass
class Node:
    """A token, or a pair of brackets with its contents. The text of a pair is "()", "[]", "{}" or "<>"."""
    text: str
    line: int
    last_line: int
    follows_blank: bool = False
    inside: list["Node"] = field(default_factory=list)
    is_grouping: bool = False  # parentheses around an expression, as opposed to arguments or parameters

    @property
    def is_name(self) -> bool:
        return self.text[0].isidentifier() and self.text not in BEFORE_EXPRESSION


def token_lists(source: str) -> Iterator[list[Node]]:
    """The tokens of each #define, from the macro's name on, and then those outside of directives."""
    code: list[Node] = []
    row: list[Node] = []
    line = 1
    for blank, text, _ in TOKEN.findall(source):
        line += blank.count("\n")
        if text not in ("\n", ""):
            row.append(Node(text, line, line, bool(blank) or not row))
        elif row:
            if row[0].text != "#":
                code += row
            elif len(row) > 2 and row[1].text == "define":
                yield row[2:]
            row = []
        line += text.count("\n")
    yield code


def with_templates(nodes: list[Node]) -> list[Node]:
    """Makes a pair of each `name<...>` and `<<<...>>>`. A comparison has a blank before its `<`."""
    out: list[Node] = []
    opened: list[int] = []
    for node in nodes:
        if node.text == ">" and opened:
            at = opened.pop()
            out[at:] = [Node("<>", out[at].line, node.line, inside=out[at + 1:])]
            continue
        follows_name = bool(out) and out[-1].is_name
        if node.text == "<<<":
            opened += [len(out)] * 3
        elif node.text == "<" and follows_name and (not node.follows_blank or out[-1].text == "template"):
            opened.append(len(out))
        elif node.text == ";":
            opened.clear()
        out.append(node)
    return out


def tree(tokens: list[Node]) -> list[Node]:
    """Pairs the brackets. Macros and the branches of an #if may leave some open, which end with the tokens."""
    stack = [Node("", 0, 0)]

    def close(line: int) -> None:
        pair = stack.pop()
        pair.text += CLOSERS[pair.text]
        pair.last_line = line
        pair.inside = with_templates(pair.inside)

    for token in tokens:
        if token.text == CLOSERS.get(stack[-1].text):
            close(token.line)
            continue
        stack[-1].inside.append(token)
        if token.text in CLOSERS:
            stack.append(token)
    while len(stack) > 1:
        close(tokens[-1].line)
    return with_templates(stack[0].inside)


def split(nodes: list[Node], separators: Collection[str]) -> list[list[Node]]:
    parts: list[list[Node]] = [[]]
    for node in nodes:
        if node.text in separators:
            parts.append([])
        else:
            parts[-1].append(node)
    return [part for part in parts if part]


def text_at(nodes: list[Node], at: int) -> str:
    return nodes[at].text if 0 <= at < len(nodes) else ""


def is_type(node: Node) -> bool:
    return node.text in TYPE_WORDS or node.text.endswith("_t")


def opens_expression(nodes: list[Node], at: int) -> bool:
    """Whether the parentheses at `at` group an expression, judged by what precedes them."""
    if at == 0:
        return True
    before = nodes[at - 1]
    if "operator" in (text_at(nodes, at - 2), text_at(nodes, at - 3)):
        return False
    if before.text == "()":
        is_cast = before.is_grouping and bool(before.inside) and is_type(before.inside[0])
        return is_cast or text_at(nodes, at - 2) in CONTROLS
    return not before.is_name and before.text not in ("[]", "{}", "<>")


def mark_groupings(nodes: list[Node]) -> None:
    for at, node in enumerate(nodes):
        node.is_grouping = node.text == "()" and opens_expression(nodes, at)
        if node.inside:
            mark_groupings(node.inside)


def is_declaration(statement: list[Node]) -> bool:
    """A declaration begins with a type's keyword or an attribute, or with two names that only `*`, `&` or brackets separate."""
    if is_type(statement[0]) or statement[0].text == "[]":
        return True
    at = 1 if statement[0].text == "::" else 0
    if at == len(statement) or not statement[at].is_name:
        return False
    at += 1
    while text_at(statement, at) in ("::", "<>", "()", "*", "&"):
        at += 2 if statement[at].text == "::" else 1
    return at < len(statement) and statement[at].is_name


def is_complete_before(statement: list[Node], following: str) -> bool:
    """Whether braces behind `statement` are a block that ends it, as opposed to an initialiser or the members of a type."""
    texts = {node.text for node in statement}
    if not statement or "operator" in texts:
        return True
    has_members = bool(texts & RECORDS) and (statement[-1].text != "()" or text_at(statement, len(statement) - 2) == "__attribute__")
    return not has_members and following != "," and texts.isdisjoint({"return", *ASSIGNMENTS})


def statements(nodes: list[Node]) -> Iterator[tuple[list[Node], bool]]:
    """Each statement without its labels and `if (...)`, and whether a semicolon ends it. A list's items have none."""
    statement: list[Node] = []
    for at, node in enumerate(nodes):
        first = text_at(statement, 0)
        ends_label = node.text == ":" and (first == "case" or (len(statement) == 1 and first not in RECORDS))
        ends_control = node.text == "()" and first in CONTROLS
        ends_block = node.text == "{}" and is_complete_before(statement, text_at(nodes, at + 1))
        if node.text in (";", "else", "do") or ends_label or ends_control or ends_block:
            yield statement, node.text == ";"
            statement = []
        else:
            statement.append(node)
    yield statement, False


def lines_of(nodes: list[Node]) -> range:
    return range(nodes[0].line, nodes[-1].last_line + 1)


def check_commas(expression: list[Node]) -> Iterator[Finding]:
    texts = {node.text for node in expression}
    is_fold = "..." in texts  # C++ has no other way to write it
    if "," in texts and not is_fold and not is_declaration(expression):
        yield Finding(lines_of(expression), "the comma operator outside of `for`: write separate statements")


def count_choices(expression: list[Node]) -> int:
    return sum(count_choices(node.inside) if node.is_grouping else node.text == "?" for node in expression)


def check_choices(expression: list[Node]) -> Iterator[Finding]:
    texts = [node.text for node in expression]
    if "?" not in texts:
        return
    begin = max((at + 1 for at in range(texts.index("?")) if texts[at] in ASSIGNMENTS), default=0)
    if count_choices(expression[begin:]) > 1:
        yield Finding(lines_of(expression[begin:]), "a nested `?:`: use `if`, a table or a function")


def count_terms(condition: list[Node]) -> int:
    """The operands of && and ||, also those in parentheses and behind `!`."""
    if any(node.text in ("?", ",", "=") for node in condition):
        return 1
    operands = split([node for node in condition if node.text != "!"], ("&&", "||"))
    return sum(count_terms(operand[0].inside) if len(operand) == 1 and operand[0].is_grouping else 1 for operand in operands)


def check_terms(expression: list[Node]) -> Iterator[Finding]:
    for condition in split(expression, {"?", ":", "return", *ASSIGNMENTS}):
        if any(node.text in ("&&", "||") for node in condition) and (terms := count_terms(condition)) > MAX_TERMS:
            yield Finding(lines_of(condition), f"a condition of {terms} terms: name its parts (at most {MAX_TERMS})")


def check(nodes: list[Node], owner: str, is_expression: bool, is_in_for: bool) -> Iterator[Finding]:
    """Checks the contents of a pair of brackets. `owner` is the token before the pair."""
    takes_lists = owner.isupper() or owner == "__attribute__"  # a macro's argument may be statements, or a list in parentheses
    for statement, has_semicolon in statements(nodes):
        if (is_expression or (has_semicolon and not takes_lists)) and not is_in_for:
            yield from check_commas(statement)
        for expression in split(statement, (",",)):
            if len(expression) > 2:
                yield from check_choices(expression)
                yield from check_terms(expression)
    for at, node in enumerate(nodes):
        if node.inside:
            before = text_at(nodes, at - 1)
            is_list = takes_lists and before in ("", ",") and text_at(nodes, at + 1) in ("", ",")
            holds_expression = (node.is_grouping and not is_list) or before in CONTROLS
            yield from check(node.inside, owner if is_list else before, holds_expression, is_in_for or before == "for")


def macro_body(definition: list[Node]) -> tuple[list[Node], str]:
    """A macro's body, and its owner for check(). Parentheses around all of it may hold a list, unless they assign."""
    has_parameters = text_at(definition, 1) == "()" and not definition[1].follows_blank
    body = definition[2 if has_parameters else 1:]
    assigns = any(inner.text in ASSIGNMENTS for node in body for inner in (node, *node.inside))
    return body, "" if assigns else "MACRO"


def findings(source: str) -> list[Finding]:
    *macros, code = map(tree, token_lists(source))
    found: set[Finding] = set()
    for nodes, owner in [*map(macro_body, macros), (code, "")]:
        mark_groupings(nodes)
        found.update(check(nodes, owner, False, False))
    return sorted(found, key=lambda finding: (finding.lines.start, finding.what))
