"""area.py FOLDER [-k WORD] [--files PATTERN]: runs tests in Python, and prints their results for the runner."""

from __future__ import annotations

import argparse
import os
import random
import sys
import time
import traceback
import unittest
from collections.abc import Iterator
from typing import Any


class Result(unittest.TestResult):
    def __init__(self) -> None:
        super().__init__()
        self._began = time.monotonic()

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        # The same inputs whichever tests run before it.
        random.seed(f"{os.environ['REDOUBT_TEST_SEED']} {test.id()}")
        self._began = time.monotonic()

    def _say(self, kind: str, text: str) -> None:
        print(f"\n{kind}: {text}", flush=True)

    def stopTest(self, test: unittest.TestCase) -> None:
        print(f"  after {time.monotonic() - self._began:.1f} s", flush=True)

    def addSuccess(self, test: unittest.TestCase) -> None:
        self._say("passed", test.id())

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        self._say("left out", f"{test.id()}: {reason}")

    def addFailure(self, test: unittest.TestCase, err: Any) -> None:
        self.failures.append((test, ""))
        traceback.print_exception(*err, file=sys.stdout)
        self._say("failed", test.id())

    addError = addExpectedFailure = addFailure

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        if err:
            print(subtest)
            self.addFailure(test, err)


def flattened(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from flattened(test) if isinstance(test, unittest.TestSuite) else [test]


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("folder")
    parser.add_argument("-k", default="")
    parser.add_argument("--files", default="test_*.py")
    options = parser.parse_args()
    loader, result = unittest.TestLoader(), Result()
    tests = [test for test in flattened(loader.discover(options.folder, options.files)) if options.k in test.id()]
    if loader.errors or not tests:
        print("\n".join(map(str, loader.errors)) or "no test is selected")
        return 1
    unittest.TestSuite(tests).run(result)
    return int(bool(result.failures))


if __name__ == "__main__":
    sys.exit(main())
