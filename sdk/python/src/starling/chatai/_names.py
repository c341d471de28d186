"""Gives the model people's names in place of their IDs."""

import re
from collections.abc import Mapping, Sequence

from .._realtime.users import Profiles
from ..errors import StarlingError
from ..models import Message


async def distinct_names(profiles: Profiles, users: Sequence[str]) -> dict[str, str]:
    """Returns the names of the users who have one. Namesakes are numbered."""
    try:
        found = await profiles.get_many(users)
    except StarlingError:
        return {}  # IDs are better than no answer
    names: dict[str, str] = {}
    for user, profile in found.items():
        name, number = profile.name, 1
        if name in ("", user):
            continue
        while name in users or name in names.values():
            number += 1
            name = f"{profile.name} ({number})"
        names[user] = name
    return names


def with_names(message: Message, names: Mapping[str, str]) -> str:
    """Returns a message's text with names in place of the mentioned IDs, except in code."""
    ids = "|".join(re.escape(user) for user in sorted(message.mentions, key=len, reverse=True))
    pattern = re.compile(rf"`[^`]+`|(?<![\w/])[@\uff20]({ids})(?![\w-])", re.ASCII)
    return pattern.sub(lambda match: f"@{names[match[1]]}" if match[1] in names else match[0], message.content)
