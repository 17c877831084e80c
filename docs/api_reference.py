#!/usr/bin/env python3
"""Prints api-reference.md from openapi.yaml. It needs PyYAML."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped, unused-ignore]

Node = dict[str, Any]
API: Node = yaml.safe_load((Path(__file__).parent / "openapi.yaml").read_text())
LIMITS = {
    "minimum": "at least {}",
    "maximum": "at most {}",
    "maxLength": "at most {} characters",
    "maxItems": "at most {} items",
    "default": "default {}",
}
HEAD = """# API reference

<!-- Generated: docs/api_reference.py > docs/integrate/api-reference.md -->

Every route with its parameters, body and answers, from [openapi.yaml](../openapi.yaml). [api.md](api.md) explains
tokens, retries, errors and limits. A field in **bold** is required in a request, and always present in an answer.
"""


def name_of(reference: Node) -> str:
    return str(reference["$ref"].rsplit("/", 1)[1])


def resolved(node: Node) -> Node:
    if "$ref" not in node:
        return node
    return dict(API["components"][node["$ref"].split("/")[2]][name_of(node)])


def text(words: str) -> str:
    """Safe in a table, and not taken for HTML."""
    words = " ".join(words.split()).replace("|", "\\|")
    return re.sub(r"`[^`]*`|[<*]", lambda match: match[0] if len(match[0]) > 1 else "\\" + match[0], words)


def link(title: str) -> str:
    return f"[{title}](#{re.sub('[^a-z0-9 _-]', '', title.lower()).replace(' ', '-')})"


def literal(value: object) -> str:
    return f"`{str(value).lower() if isinstance(value, bool) else 'null' if value is None else value}`"


def type_of(schema: Node) -> str:
    if "$ref" in schema:
        return link(name_of(schema))
    if "oneOf" in schema:
        return " or ".join(dict.fromkeys(map(type_of, schema["oneOf"])))
    if "enum" in schema or "const" in schema:
        return ", ".join(map(literal, schema.get("enum", [schema.get("const")])))
    if "items" in schema:
        return f"list of {type_of(schema['items'])}"
    if isinstance(schema.get("additionalProperties"), dict):
        return f"{type_of(schema['additionalProperties'])} by name"
    kind = schema.get("type", "any")
    kinds = " or ".join(kind) if isinstance(kind, list) else str(kind)
    return kinds.replace("string", "time") if schema.get("format") == "date-time" else kinds


def meaning(schema: Node, description: str = "") -> str:
    forms = [schema, *schema.get("oneOf", [])]
    limits = dict.fromkeys(
        words.format(literal(one[key])) for one in forms for key, words in LIMITS.items() if key in one
    )
    said = text(description or schema.get("description", ""))
    return f"{said} ({', '.join(limits)})".strip() if limits else said


def fields(schema: Node, prefix: str = "") -> Iterator[list[str]]:
    """The rows of an object, with those of the objects in it that have no name of their own."""
    for name, field in schema.get("properties", {}).items():
        shown = f"`{prefix}{name}`"
        yield [f"**{shown}**" if name in schema.get("required", []) else shown, type_of(field), meaning(field)]
        yield from fields(field, f"{prefix}{name}.")
    if "items" in schema:
        yield from fields(schema["items"], prefix.removesuffix(".") + "[].")
    if isinstance(schema.get("additionalProperties"), dict):
        yield from fields(schema["additionalProperties"], f"{prefix}NAME.")
    for form in schema.get("oneOf", []):
        yield from fields(form, prefix)


def table(head: list[str], rows: Iterator[list[str]]) -> Iterator[str]:
    if lines := [f"| {' | '.join(row)} |" for row in rows]:
        yield "\n".join([f"| {' | '.join(head)} |", "|---" * len(head) + "|", *lines])


def content(holder: Node) -> str:
    kinds = holder.get("content", {}).items()
    return "; ".join(
        type_of(one.get("schema", {})) + ("" if kind.endswith(("/json", "+json")) else f" as `{kind}`")
        for kind, one in kinds
    )


def unnamed_fields(holder: Node) -> Iterator[list[str]]:
    for one in list(holder.get("content", {}).values())[:1]:
        yield from fields(one.get("schema", {}))


def parameter(given: Node) -> list[str]:
    one = resolved(given)
    name = f"**`{one['name']}`**" if one.get("required") else f"`{one['name']}`"
    # Shared headers are explained once.
    said = (
        link("Headers")
        if "$ref" in given and one["in"] == "header"
        else meaning(one["schema"], one.get("description", ""))
    )
    return [name, one["in"], type_of(one["schema"]), said]


def route(title: str, operation: Node) -> Iterator[str]:
    yield f"### {title}"
    yield text(f"{operation['summary']} {operation.get('description', '')}")
    yield from table(["Parameter", "In", "Type", "Meaning"], map(parameter, operation.get("parameters", [])))
    if body := operation.get("requestBody"):
        yield f"Body: {content(body)}. {text(body.get('description', ''))}".strip()
        yield from table(["Field", "Type", "Meaning"], unnamed_fields(body))
    errors = []
    for status, given in operation["responses"].items():
        answer = resolved(given)
        if "$ref" in given and status >= "400":
            errors.append(status)
            continue
        yield f"Answer {status}: {text(answer['description'])} {content(answer)}".strip().removesuffix(" object")
        yield from table(["Field", "Type", "Meaning"], unnamed_fields(answer))
    if errors:
        yield f"[Errors](#errors): {', '.join(errors)}."


def page() -> Iterator[str]:
    yield HEAD.strip()
    groups: dict[str, dict[str, Node]] = {tag["name"]: {} for tag in API["tags"]}
    for path, operations in API["paths"].items():
        for method, operation in operations.items():
            groups[operation["tags"][0]][f"{method.upper()} {path}"] = operation
    sections = [f"Routes for {tag}" for tag in groups]
    yield "\n".join(f"- {link(section)}" for section in [*sections, "Headers", "Errors", "Types"])
    for section, routes in zip(sections, groups.values(), strict=True):
        yield f"## {section}"
        yield from table(
            ["Route", "What it does"], ([link(title), text(one["summary"])] for title, one in routes.items())
        )
        for title, operation in routes.items():
            yield from route(title, operation)
    shared = API["components"]
    yield "## Headers"
    headers = (one for one in shared["parameters"].values() if one["in"] == "header")
    yield from table(["Header", "Meaning"], ([f"`{one['name']}`", text(one["description"])] for one in headers))
    yield "## Errors"
    yield f"The body of an error is a {link('Problem')}."
    statuses: dict[str, set[str]] = {}
    for operation in (one for routes in groups.values() for one in routes.values()):
        for status, given in operation["responses"].items():
            if "$ref" in given and status >= "400":
                statuses.setdefault(resolved(given)["description"], set()).add(status)
    yield from table(["Status", "Meaning"], iter(sorted([", ".join(sorted(s)), text(d)] for d, s in statuses.items())))
    yield "## Types"
    for name, schema in sorted(shared["schemas"].items()):
        yield f"### {name}"
        yield f"{meaning(schema)} {'' if 'properties' in schema else f'Type: {type_of(schema)}.'}".strip()
        yield from table(["Field", "Type", "Meaning"], fields(schema))


if __name__ == "__main__":
    print("\n\n".join(filter(None, page())))
