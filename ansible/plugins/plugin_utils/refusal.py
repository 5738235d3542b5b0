"""How planning ends where a playbook must not go on."""
from typing import NamedTuple


class Refusal(Exception):
    """The text is for the user: what is in the way, and what to do."""


class Objection(NamedTuple):
    """A mistake in the inventory. It is refused if it is new, and otherwise only a warning."""

    text: str
    is_new: bool
