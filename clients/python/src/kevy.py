"""Deprecated: the former name of kevycache.

Another project has a package of this name. This is a single file, so it overwrites none of that project's files.
"""

import warnings

from kevycache import AsyncCache, Batch, Cache, Error, Event, Stats, afollow, follow

__all__ = ["AsyncCache", "Batch", "Cache", "Error", "Event", "Stats", "afollow", "follow"]

warnings.warn("the module kevy is now called kevycache", DeprecationWarning, stacklevel=2)
