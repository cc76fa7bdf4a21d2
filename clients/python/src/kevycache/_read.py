"""One read of some keys, without its I/O: what the caches for threads and for asyncio share."""

import dataclasses
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Generic, Self, TypeVar

from ._connection import encode
from ._table import Flight, Table

K = TypeVar("K", str, bytes)

# A read tries again if it has waited for a caller who gave up. The last attempt shares no load, so that timeouts
# don't add up.
FIRST, LAST = 0, 2

# Each library has its own classes, such as redis.TimeoutError and Celery's SoftTimeLimitExceeded.
_GIVING_UP = re.compile("Timeout|TimedOut|TimeLimit|Deadline|Cancel")


@dataclasses.dataclass
class Failure:
    """The result of a load that has raised an exception."""

    error: BaseException

    def gave_up(self) -> bool:
        """Returns whether the load has ended because of its caller's timeout, cancellation or interrupt.

        The loader may have caught that, and raised an exception of its own.
        """
        errors = [self.error]
        for error in errors:
            if not isinstance(error, Exception) or any(_GIVING_UP.search(c.__name__) for c in type(error).__mro__):
                return True
            grouped = error.exceptions if isinstance(error, ExceptionGroup) else ()
            for cause in error.__cause__, error.__context__, *grouped:
                if cause is not None and not any(cause is known for known in errors):
                    errors.append(cause)
        return False


class Read(Generic[K]):
    """In each of its attempts, the caller loads its own keys in a with statement, and then waits for the shared ones.

    In the other order, two callers could wait for each other's keys.
    """

    def __init__(self, table: Table, keys: list[K]) -> None:
        self.shared: list[Flight] = []
        self._table = table
        self._names = [encode(key) for key in keys]
        self._keys: dict[bytes, K] = dict(zip(self._names, keys, strict=True))
        self._found: dict[bytes, object] = {}
        self._own: list[Flight] = []
        self._attempt = FIRST

    def attempts(self) -> Iterator[list[K]]:
        """Yields the keys that the caller must load."""
        while missing := [name for name in self._keys if name not in self._found]:
            first, last = self._attempt == FIRST, self._attempt == LAST
            hits, self._own, self.shared = self._table.divide(missing, count=first, share=not last)
            self._found |= hits
            yield [self._keys[flight.key] for flight in self._own]
            self._attempt += 1

    def store(self, loaded: Iterable[object]) -> None:
        """Takes what the loader has returned."""
        if isinstance(loaded, Mapping | str | bytes):
            raise TypeError(f"the loader must return a list of values, and not a {type(loaded).__name__}")
        values = list(loaded)
        if len(values) != len(self._own):
            raise ValueError(f"the loader has returned {len(values)} values for {len(self._own)} keys")

        for flight, value in zip(self._own, values, strict=True):
            self._table.finish(flight, self._table.entry(flight, value))
            flight.future.set_result(value)
            self._found[flight.key] = value

    def take(self, flight: Flight, result: object) -> None:
        """Takes the result of another caller's load."""
        if not isinstance(result, Failure):
            self._found[flight.key] = result
        elif not result.gave_up():
            raise result.error

    def values(self) -> list[Any]:
        return [self._found[name] for name in self._names]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        for flight in self._own:
            if error is not None and not flight.future.done():
                self._table.finish(flight, None)
                flight.future.set_result(Failure(error))
