"""Writes the tools' man pages and completions into this folder, from their argument parsers."""

import argparse
import dataclasses
import os
import re
import runpy
import textwrap
from pathlib import Path
from unittest import mock

FOLDER = Path(__file__).resolve().parent
SUMMARIES = {"cluster": "run a cluster of local nodes", "faults": "inject faults into a cluster and count what is lost",
             "rolling-upgrade": "upgrade a running cluster node by node"}
NOTICE = "Written by manual/write.py in Troupe's source; do not edit."


@dataclasses.dataclass(frozen=True)
class Argument:
    spellings: tuple[str, ...]  # empty for a positional argument
    value: str                  # its name in the help; empty for a switch
    help: str
    words: tuple[str, ...]      # to complete the value with
    repeats: bool

    @property
    def is_folder(self) -> bool:
        return self.value == "FOLDER"

    @property
    def is_file(self) -> bool:
        return self.value in ("FILE", "BINARY", "SCENARIO", "NODES.toml")


@dataclasses.dataclass(frozen=True)
class Tool:
    name: str
    summary: str
    description: str
    positionals: list[Argument]
    options: list[Argument]


def installed(text: str) -> str:
    """Returns a help text with the installed names of tools and pages."""
    return re.sub(r"\bdocs/", "/usr/share/doc/troupe/docs/", text.replace("deploy/", "troupe-"))


def read_argument(action: argparse.Action, scenarios: list[str]) -> Argument:
    value = "" if action.nargs == 0 else str(action.metavar or action.dest.upper())
    words = scenarios if value == "SCENARIO" else action.choices or ()
    return Argument(tuple(action.option_strings), value, installed((action.help or "") % vars(action)), tuple(words),
                    action.nargs == "*" or isinstance(action, argparse._AppendAction))


def read_tool(script: str) -> Tool:
    module = runpy.run_path(str(FOLDER.parent / script))
    with mock.patch.dict(os.environ, XDG_STATE_HOME="~/.local/state"):
        parser: argparse.ArgumentParser = module["parser"]()
    arguments = [read_argument(action, module.get("shipped_scenarios", list)()) for action in parser._actions]
    return Tool(f"troupe-{script}", SUMMARIES[script], installed(parser.description or ""),
                [one for one in arguments if not one.spellings], [one for one in arguments if one.spellings])


def roff(text: str) -> str:
    """Returns a line that troff takes as it is."""
    line = text.replace("\\", r"\e").replace("-", r"\-").replace("~", r"\(ti")
    return r"\&" + line if line.startswith((".", "'")) else line


def man_entry(head: str, text: str) -> list[str]:
    return [".TP", head, *map(roff, textwrap.wrap(text, 100, break_on_hyphens=False))]


def man_page(tool: Tool) -> str:
    """A line of the description that has two columns is an example: a command, and what it does."""
    lines = [re.split(r" {2,}", line.strip()) for line in tool.description.splitlines() if line]
    operands = "".join(rf" [\fI{one.value}\fR{'...' if one.repeats else ''}]" for one in tool.positionals)
    out = [rf'.\" {NOTICE}', f'.TH {tool.name.upper()} 1 "" Troupe', ".nh", ".ad l", ".SH NAME", rf"{roff(tool.name)} \- {tool.summary}",
           ".SH SYNOPSIS", rf"\fB{roff(tool.name)}\fR [\fIoptions\fR]{operands}", ".SH DESCRIPTION"]
    out += [roff(columns[0]) for columns in lines if len(columns) == 1]
    out.append(".SH OPTIONS")
    for one in tool.positionals + tool.options:
        words = [", ".join(rf"\fB{roff(flag)}\fR" for flag in one.spellings), one.value and rf"\fI{one.value}\fR"]
        choices = f": {', '.join(one.words)}" if one.words and one.words[0] not in one.help else ""
        out += man_entry(" ".join(filter(None, words)), one.help + choices)
    out.append(".SH EXAMPLES")
    for command, text in (columns for columns in lines if len(columns) > 1):
        out += man_entry(rf"\fB{roff(command)}\fR", text)
    others = ["troupe", *(f"troupe-{script}" for script in SUMMARIES if f"troupe-{script}" != tool.name)]
    return "\n".join([*out, ".SH SEE ALSO", ",\n".join(f".BR {roff(name)} (1)" for name in others), ""])


def compgen_options(argument: Argument) -> list[str]:
    return ["-d"] * argument.is_folder + ["-f"] * argument.is_file + [f"-W '{' '.join(argument.words)}'"] * bool(argument.words)


def bash_completion(tool: Tool) -> str:
    function = "_" + tool.name.replace("-", "_")
    cases = "".join(f"    {' | '.join(one.spellings)}) how=({' '.join(compgen_options(one))}) ;;\n" for one in tool.options if one.value)
    flags = " ".join(flag for one in tool.options for flag in one.spellings)
    return f"""# shellcheck shell=bash
# {NOTICE}
{function}() {{
  local cur=${{COMP_WORDS[COMP_CWORD]}} flag=${{COMP_WORDS[COMP_CWORD - 1]}} how
  # "--flag=value" comes as three words.
  if [[ $cur == = ]]; then
    cur=
  elif [[ $flag == = ]]; then
    flag=${{COMP_WORDS[COMP_CWORD - 2]}}
  fi
  case $flag in
{cases}    *)
      how=({' '.join(compgen_options(tool.positionals[0]))})
      [[ $cur != -* ]] || how=(-W '{flags}')
      ;;
  esac
  mapfile -t COMPREPLY < <(compgen "${{how[@]}}" -- "$cur")
}}
complete -o filenames -F {function} {tool.name}
"""


def zsh_action(argument: Argument) -> str:
    words = f"({' '.join(argument.words)})"
    if argument.is_file:
        return f'{{_alternative "names:name:{words}" files:file:_files}}' if argument.words else "_files"
    return "_files -/" if argument.is_folder else words if argument.words else " "


def zsh_completion(tool: Tool) -> str:
    specs = []
    for one in tool.options:
        text = re.sub(r"[][\\]", r"\\\g<0>", one.help)
        value = one.value and f":{one.value}:{zsh_action(one)}"
        specs += [f"{'*' * one.repeats}{flag}{'=' * bool(value and flag.startswith('--'))}[{text}]{value}" for flag in one.spellings]
    specs += [f"{'*' if one.repeats else ':'}:{one.value}:{zsh_action(one)}" for one in tool.positionals]
    quoted = ("'" + spec.replace("'", r"'\''") + "'" for spec in specs)
    return f"#compdef {tool.name}\n# {NOTICE}\n\n" + " \\\n  ".join(["_arguments", *quoted]) + "\n"


def files() -> dict[str, str]:
    """Returns the text of each file, by its name."""
    tools = [read_tool(script) for script in SUMMARIES]
    kinds = (("{}.1", man_page), ("{}.bash", bash_completion), ("_{}", zsh_completion))
    return {name.format(tool.name): write(tool) for tool in tools for name, write in kinds}


if __name__ == "__main__":
    for name, text in files().items():
        (FOLDER / name).write_text(text, encoding="utf-8")
