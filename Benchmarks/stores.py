#!/usr/bin/env python3
"""RocksDB beside LMDB. Both get the reads and writes that payments of random customers cause in the state.

RocksDB is set up as in the product. It needs clang++ and liblmdb-dev, and no cluster.
"""

import argparse
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
SHIM = HERE.parent / "Sources/C/CRocksDB"
STORES = ["rocksdb", "lmdb"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--customers", type=int, nargs="+", default=[500_000, 5_000_000])
    parser.add_argument("--writes", type=int, default=12, help="each has 45,000 payments")
    parser.add_argument("--stores", nargs="+", choices=STORES, default=STORES)
    parser.add_argument("--folder", default="/var/tmp", help="on the disk to measure; 3 KB for each customer")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        program = f"{folder}/stores"
        sources = [HERE / "stores.cc", *SHIM.glob("*.cc")]
        flags = ["-std=c++17", "-O2", "-fno-rtti", f"-I{SHIM}/include", "-lrocksdb", "-llmdb", "-ljemalloc"]
        subprocess.run(["clang++", "-o", program, *sources, *flags], check=True)
        for customers in options.customers:
            for store in options.stores:
                with tempfile.TemporaryDirectory(dir=folder) as data:
                    subprocess.run([program, store, data, str(customers), str(options.writes)], check=True)


if __name__ == "__main__":
    main()
