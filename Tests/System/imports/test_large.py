"""Lists and labels at sizes that don't fit into a small request or into memory."""

from __future__ import annotations

import tempfile
from pathlib import Path

from clusters import ClusterTest
from histories import ReadingTest
from programs import only_full


class LargeLabels(ReadingTest):
    def test_labels_on_disk_find_their_payments(self):
        count = 100_000
        labels = (f"order-{n},{n % 2},2025-02-01" for n in range(count))
        self.file("labels.csv", "reference,label,labelled_at", *labels)
        self.file("a.csv", "id,date,user,amount", "order-1,2025-01-02,a,5", f"order-{count - 2},2025-01-03,b,5")
        first, second, *found = self.lines("a.csv", "--labels=labels.csv")
        by_name = {line.get("transaction_id") or line["reference"]: line["label"] for line in found}
        self.assertEqual((len(found), len(by_name)), (count, count))
        names = first["transaction_id"], second["transaction_id"], "order-3"
        self.assertEqual([by_name[name] for name in names], ["fraud", "legitimate", "fraud"])

    def test_one_payment_has_a_limit(self):
        self.file("labels.csv", "reference,label,labelled_at", *["r1,1,2025-02-01"] * 1001)
        self.assertIn("more than 1000 name the payment 'r1'", self.refusal("--labels=labels.csv"))


class LargeLists(ClusterTest):
    @only_full
    def test_a_full_list_is_put_whole_or_not_at_all(self):
        cluster = self.cluster()
        cluster.script("up", "--no-sample")
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "list.txt"
        ranges = [f"240.{n >> 16}.{n >> 8 & 255}.{n & 255}" for n in range(100_000)]

        def put(entries, run=cluster.redoubt):
            file.write_text("\n".join(entries))
            run("lists", "put", "proxies", "--kind=ip", "--file", file)
            page = cluster.redoubt("lists", "get", "proxies", "--limit=1")
            return page["list"]["entries"], page["entries"][0]["value"]

        self.assertEqual(put(ranges), (100_000, "240.0.0.0"))
        self.assertEqual(put([*ranges[80_000:], "nowhere"], cluster.refusal), (100_000, "240.0.0.0"))
