"""The clients that openapi-generator makes of openapi.yaml."""

import json
import re
import shutil
import sys
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from client_tools import API, DESCRIPTION, SCHEMAS, tool
from clusters import SharedClusterTest
from programs import only_full, run

HERE = Path(__file__).parent
GENERATOR = "openapi-generator-cli==7.26.0"
# What the generated Python imports.
PACKAGES = ("pydantic==2.13.4", "python-dateutil==2.9.0.post0", "urllib3==2.7.0")
# These programs end before the optimising compiler would pay off.
QUICK_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
# The generator's file has the libraries that its Java needs, but not this annotation.
ANNOTATION = """package javax.annotation;
public @interface Generated { String[] value(); String date() default ""; String comments() default ""; }"""

Node = dict[str, Any]


def resolved(node: Node) -> Node:
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return API["components"][kind][name]


def references(node: object) -> set[tuple[str, str]]:
    """The kind and name of each component that the node needs, directly or not."""
    found: set[tuple[str, str]] = set()
    waiting = [node]
    while waiting:
        new = set(re.findall(r'"#/components/(\w+)/(\w+)"', json.dumps(waiting.pop()))) - found
        found |= new
        waiting += [API["components"][kind][name] for kind, name in new]
    return found


def description_of(*routes: str) -> Node:
    """Only these routes and what they need, which saves most of the generator's work."""
    paths = {path: {method: API["paths"][path][method]} for method, path in map(str.split, routes)}
    components = {"securitySchemes": API["components"]["securitySchemes"]}
    for kind, name in sorted(references(paths)):
        components.setdefault(kind, {})[name] = API["components"][kind][name]
    return API | {"paths": paths, "components": components}


def choices(node: object) -> Iterator[list[Node]]:
    """Each oneOf, anyOf and list of types that has several forms beside null."""
    if isinstance(node, dict):
        types = [{"type": one} for one in node["type"]] if isinstance(node.get("type"), list) else []
        forms = [one for one in node.get("oneOf", node.get("anyOf", types)) if one != {"type": "null"}]
        if len(forms) > 1:
            yield forms
        node = list(node.values())
    for part in node if isinstance(node, list) else ():
        yield from choices(part)


def successes(operation: Node) -> list[Node]:
    """The schemas of the JSON answers with a status of 2xx."""
    answers = (resolved(one).get("content", {}) for status, one in operation["responses"].items() if status < "300")
    return [resolved(one["application/json"]["schema"]) for one in answers if "application/json" in one]


def values(field: Node) -> set[object]:
    field = resolved(field)
    return set(field.get("enum", [field["const"]] if "const" in field else []))


def faults(node, path=()):
    """The forms that are valid OpenAPI, but are known to break a generated client."""
    if isinstance(node, list):
        for item in node:
            yield from faults(item, path)
    elif isinstance(node, dict):
        place = "/".join(path)
        if node.get("type") in ("null", ["null"]) and path[-1] != "oneOf":
            yield f"{place}: null is its only type"
        if any(isinstance(value, bool) for value in [node.get("const"), *node.get("enum", [])]):
            yield f"{place}: Python compares a constant boolean with a string, or takes any value for it"
        for key, value in node.items():
            yield from faults(value, (*path, str(key)))


class Description(unittest.TestCase):
    def test_it_has_no_form_that_breaks_the_generator(self):
        self.assertEqual(list(faults(API)), [])

    def test_no_answer_leaves_a_choice_of_forms(self) -> None:
        """A generated client tries each form leniently, and throws or guesses if several fit."""
        answers = [operation["responses"] for item in API["paths"].values() for operation in item.values()]
        answers += [API["components"][kind][name] for kind, name in references(answers)]
        self.assertEqual(list(choices(answers)), [])

    def test_the_first_success_of_a_route_takes_the_values_of_the_others(self) -> None:
        """Generated Java reads every 2xx as the first one's type, and throws on a value that its enum lacks."""
        for path, item in API["paths"].items():
            for method, operation in item.items():
                first, *others = [one.get("properties", {}) for one in successes(operation)] or [{}]
                for other in others:
                    for name in (name for name in first.keys() & other.keys() if values(first[name])):
                        self.assertLessEqual(values(other[name]), values(first[name]), f"{method} {path}: {name}")

    def test_a_common_type_has_the_fields_of_each_answer(self) -> None:
        for path, method, forms in (
            ("/transactions", "post", ("Result", "DryRun")),
            ("/rules", "put", ("ChangeReceipt", "ChangeTrial")),
        ):
            common, accepted = successes(API["paths"][path][method])
            parts = [accepted, *(SCHEMAS[name] for name in forms)]
            self.assertEqual(set(common["properties"]), {name for one in parts for name in one["properties"]})

    def test_no_limit_lets_a_client_refuse_what_a_customer_types(self) -> None:
        self.assertNotRegex(json.dumps(SCHEMAS["NewTransaction"]), '"(minLength|maxLength|pattern)"')

    def test_no_schema_hides_a_type_that_generated_python_uses(self):
        self.assertEqual(
            SCHEMAS.keys() & {"Annotated", "Any", "Dict", "List", "Optional", "Set", "Tuple", "Union"}, set()
        )


class GeneratedJava(SharedClusterTest):
    def test_it_reads_each_kind_of_answer_to_a_payment(self) -> None:
        decisions = SCHEMAS["Decision"]["enum"]
        rules = [{"id": f"java_{one}", "when": f'fields.wanted == "{one}"', "decision": one} for one in decisions]
        file = self.folder / "rules.yaml"
        file.write_text(json.dumps({"fields": {"wanted": "text", "age": "number"}, "rules": rules}))
        self.nodes.redoubt("rules", "put", file, "--yes")
        self.addCleanup(self.nodes.redoubt, "rules", "rollback", "--yes")

        description = self.folder / "api.json"
        routes = ("post /transactions", "post /transactions/batch", "get /transactions/{id}", "put /lists/{name}")
        description.write_text(json.dumps(description_of(*routes)))
        tool("python_tool", GENERATOR)
        (jar,) = Path(tool("python_place", GENERATOR).strip()).glob("*/openapi-generator.jar")
        options = ["--library", "native", "--additional-properties", "openApiNullable=false", "--global-property"]
        options += ["apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"]
        run("java", *QUICK_START, "-jar", jar, "generate", "-g", "java", "-i", description, "-o", self.folder, *options)

        quick_start = [f"-J{option}" for option in QUICK_START]
        (self.folder / "Generated.java").write_text(ANNOTATION)
        sources = [self.folder / "src/main/java", self.folder / "Generated.java", HERE / "UseGenerated.java"]
        run("javac", *quick_start, "-nowarn", "-proc:none", "-d", self.folder, "-cp", jar, "-sourcepath", *sources)
        store = self.folder / "trust"
        authority = ["-file", self.nodes.keys / "ca.crt", "-keystore", store, "-storepass", "made-up"]
        run("keytool", *quick_start, "-importcert", "-noprompt", *authority)
        trust = [f"-Djavax.net.ssl.trustStore={store}", "-Djavax.net.ssl.trustStorePassword=made-up"]
        self.nodes.run("java", *QUICK_START, *trust, "-cp", f"{self.folder}:{jar}", "UseGenerated")


@only_full
class Generated(SharedClusterTest):
    def generate(self, language):
        tool("python_tool", GENERATOR, "generate", "-i", DESCRIPTION, "-g", language, "-o", self.folder)

    def test_python(self):
        self.generate("python")
        packages = tool("python_place", *PACKAGES).strip()
        tool("install_from_pypi", packages, *PACKAGES)
        self.nodes.run("env", f"PYTHONPATH={self.folder}:{packages}", sys.executable, HERE / "use_generated.py")

    def test_typescript(self):
        self.generate("typescript-fetch")
        source = shutil.copy(HERE / "use_generated.ts", self.folder)
        # The generated type guards need TypeScript 4.9 for noImplicitAny, and Debian 12 has 4.8.
        tool("typescript", "--strict", "--noImplicitAny", "false", "--target", "es2022", "--module", "commonjs", source)
        trust = f"NODE_EXTRA_CA_CERTS={self.nodes.keys}/ca.crt"
        self.nodes.run("env", trust, "node", self.folder / "use_generated.js")
