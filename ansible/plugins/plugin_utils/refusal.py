"""How planning ends where a playbook must not go on."""


class Refusal(Exception):
    """The text is for the user: what is in the way, and what to do."""
