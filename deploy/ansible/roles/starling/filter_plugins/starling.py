"""Filters that derive settings, and convert them to and from systemd's environment files."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping

from ansible.errors import AnsibleFilterError


def variables(settings: Mapping[str, object], prefix: str = "STARLING") -> dict[str, str]:
    """Returns the environment variables for settings. A null value leaves its setting unset."""
    result = {}
    for key, value in settings.items():
        name = prefix + "_" + str(key).upper().replace(".", "_")
        if isinstance(value, Mapping):
            result.update(variables(value, name))
        elif isinstance(value, (list, tuple)):
            if any(isinstance(item, (Mapping, list, tuple)) for item in value):
                raise AnsibleFilterError(f"the setting {key} must be a list of plain values")
            result[name] = ",".join(map(str, value))
        elif value is not None:
            result[name] = unquote(str(value))
    return result


def unquote(text: str) -> str:
    """Removes the quotes around a value, as systemd does."""
    if re.fullmatch(r"'[^']*'", text):
        return text[1:-1]
    if re.fullmatch(r'"([^"\\]|\\.)*"', text):
        return re.sub(r'\\(["\\`$])', r"\1", text[1:-1])
    return text


def env_file(environment: Mapping[str, object]) -> str:
    """Returns the lines of an environment file."""
    lines = []
    for name, value in sorted(environment.items()):
        if not re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII) or re.search(r"[\0\r\n]", str(value)):
            raise AnsibleFilterError(f"{name} must be a valid variable name, with a value of one line")
        escaped = re.sub(r'["\\]', r"\\\g<0>", str(value))
        lines.append(f'{name}="{escaped}"\n')
    return "".join(lines)


def unmanaged_variables(text: str) -> dict[str, str]:
    """Returns the variables that an environment file sets outside the role's block."""
    text = re.sub(r"(?ms)^# BEGIN ANSIBLE MANAGED BLOCK$.*?^# END ANSIBLE MANAGED BLOCK$", "", text)
    return {name: unquote(value.strip()) for name, value in re.findall(r"(?m)^(\w+)=(.*)$", text)}


def subdomain(host: str, domain: str) -> str:
    """Returns a host's name in a domain. All its labels count, so that a.fra and a.iad stay distinct."""
    if host.lower().endswith("." + domain):
        return host.lower()
    return re.sub(r"[^a-z0-9]", "-", host.lower()) + "." + domain


class FilterModule:
    def filters(self) -> dict[str, Callable[..., object]]:
        return {
            "starling_variables": variables,
            "starling_env_file": env_file,
            "starling_subdomain": subdomain,
            "starling_unmanaged_variables": unmanaged_variables,
        }
