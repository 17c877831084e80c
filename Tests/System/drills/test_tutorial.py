"""The tutorial, word for word."""

import re

from clusters import ClusterTest
from programs import REPOSITORY

PAGE = REPOSITORY / "docs/start/tutorial.md"
BETWEEN = "--- next block ---"


class Tutorial(ClusterTest):
    def test_every_command_works_and_prints_what_the_page_shows(self):
        cluster = self.cluster()
        # The page's paths are those of a checkout. This one has the test's cluster in its place.
        checkout = cluster.home.parent / "checkout"
        checkout.mkdir()
        places = {"cluster": REPOSITORY / "cluster", ".redoubt": cluster.home}
        for name, target in places.items():
            (checkout / name).symlink_to(target)

        commands, expected = [f"cd {checkout}"], [[]]
        for kind, block in re.findall(r"(?ms)^```(\w+)\n(.*?)^```", PAGE.read_text()):
            if kind == "sh":
                commands.append(block)
                expected.append([])
            else:
                expected[-1] += block.splitlines()
        outputs = cluster.run("bash", "-ec", f"\necho '{BETWEEN}'\n".join(commands)).split(BETWEEN)

        self.assertTrue(any(expected))
        for command, lines, output in zip(commands, expected, outputs, strict=True):
            for line in lines:
                self.assertIn(line, output, command)
