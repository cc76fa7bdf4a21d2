"""An in-process cache that kevy's change feed invalidates, and a reader of that feed."""

from . import _former
from ._cache import AsyncCache, Cache
from ._connection import Error
from ._follow import Batch, Event, afollow, follow
from ._table import Stats

__all__ = ["AsyncCache", "Batch", "Cache", "Error", "Event", "Stats", "afollow", "follow"]

_former.warn_if_installed()
