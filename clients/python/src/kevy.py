"""Deprecated: the former name of kevycache.

Another project has a package of this name. This is a single file, so it overwrites none of that project's files.
It gives no DeprecationWarning, which would stop the programs and tests that run with -W error.
"""

import sys

from kevycache import AsyncCache, Batch, Cache, Error, Event, Stats, _follow, afollow, follow

__all__ = ["AsyncCache", "Batch", "Cache", "Error", "Event", "Stats", "afollow", "follow"]

# Events that were pickled under the former name, as in a queue of tasks, name this module.
sys.modules["kevy._follow"] = _follow
