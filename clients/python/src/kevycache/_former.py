"""Finds an installation of this library under its former name."""

import importlib.util
import os
import warnings


def warn_if_installed() -> None:
    """Python prefers a folder kevy to our file kevy.py, so `import kevy` would still get the old code."""
    try:
        spec = importlib.util.find_spec("kevy")
    except ValueError:  # a mock in sys.modules has no spec
        return

    # The other project of that name has a folder too, but not these files.
    for folder in (spec and spec.submodule_search_locations) or ():
        if all(os.path.exists(os.path.join(folder, name)) for name in ("_watcher.py", "_table.py", "_follow.py")):
            warnings.warn(
                f"`import kevy` still gets an old version of kevycache from {folder}. "
                "Remove it with: python3 -m pip uninstall kevy",
                RuntimeWarning,
                stacklevel=3,
            )
