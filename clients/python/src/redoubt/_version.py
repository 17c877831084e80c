from pathlib import Path

__version__: str = Path(__file__).with_name("VERSION").read_text().strip()
