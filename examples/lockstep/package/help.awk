# Converts the output of `COMMAND --help`. The variable `form` says into what:
#   man          a man page
#   completion   one case for completion.bash.in
#   commands     the names of the commands below this one
#
# help_text.cpp lays out the help of lockstep, and CLI11 that of lockstep-sim.
# From version 2.5 on, CLI11 prints no "Usage:", has headings in capitals, indents long options and wraps all text.

function joined(text, more) { return text (text == "" || more == "" ? "" : " ") more }

function trimmed(text) {
    gsub(/^ +| +$/, "", text)
    return text
}

function roff(text,    parts, count, i, escaped) {
    count = split(text, parts, "\\")
    escaped = parts[1]
    for (i = 2; i <= count; i++) escaped = escaped "\\e" parts[i]
    gsub(/-/, "\\-", escaped)
    return "\\&" escaped
}

function add_item(term, text) {
    sections[++items] = section
    terms[items] = term
    texts[items] = text
}

function add_command(name) {
    commands = joined(commands, name)
    see_also = see_also (see_also == "" ? "" : ",\n") ".BR " roff(page "-" name) " (1)"
}

# The term is like "-o, --page TEXT". A flag has no type, but may have a remark such as "Excludes: --change".
function add_option(term,    words) {
    gsub(/, /, ",", term)
    split(term, words, " ")
    gsub(/,/, " ", words[1])
    if (words[2] == "" || words[2] ~ /:$/) flags = joined(flags, words[1])
    else options = joined(options, words[1])
}

function print_page(    i) {
    print ".TH " toupper(page) " 1 \"\" \"Lockstep " version "\" \"User Commands\"\n.ad l\n.nh"
    print ".SH NAME\n" page " \\- " roff(summary)
    print ".SH SYNOPSIS\n" roff(usage)
    for (i = 1; i <= items; i++) {
        if (sections[i] != sections[i - 1]) print ".SH " sections[i]
        if (i in headings) print ".SS " headings[i]
        print ".TP\n\\fB" roff(terms[i]) "\\fR\n" roff(texts[i])
    }
    for (i = 1; i <= paragraphs; i++) print (i == 1 ? ".SH NOTES" : ".PP") "\n" roff(notes[i])
    if (examples != "") print ".SH EXAMPLES\n.nf\n" examples ".fi"
    if (see_also != "") print ".SH SEE ALSO\n" see_also
}

BEGIN {
    page = program = command
    gsub(/ /, "-", page)
    sub(/ .*/, "", program)
    if (program != command) see_also = ".BR " roff(program) " (1)"
}

{ sub(/ +$/, "") }
usage == "" && $0 ~ "^(Usage: )?" command " \\[OPTIONS\\]" { usage = substr($0, index($0, command)); next }
usage == "" && /^Examples:$/ { next }
usage == "" && index($0, "  " command " ") == 1 { examples = examples roff(trimmed($0)) "\n"; next }
usage == "" { summary = joined(summary, $0); next }
/^(Positionals|POSITIONALS):$/ { section = "OPERANDS"; next }
/^(Options|OPTIONS):$/ { section = "OPTIONS"; next }
/^(Subcommands|SUBCOMMANDS):$/ { section = "COMMANDS"; next }
/^[A-Z][a-z]+ commands:$/ { section = "COMMANDS"; headings[items + 1] = $1; next }
/^[A-Z][a-z ]+ options:$/ { section = "OPTIONS"; headings[items + 1] = substr($0, 1, length($0) - 9); next }
/^$/ { section = ""; next }

/^[^ ]/ {
    if (section != "NOTES") paragraphs++
    section = "NOTES"
    notes[paragraphs] = joined(notes[paragraphs], $0)
    next
}

# The text of an item begins in column 31, or in the next line if the item's term is too long.
trimmed(substr($0, 1, 30)) == "" { texts[items] = joined(texts[items], trimmed($0)); next }
{
    # A long term may have a space in column 30. Its rest is then a type, a default or a remark, and not a sentence.
    is_long = substr($0, 30, 1) != " " || substr($0, 31) ~ /^( |\[|\.\.\.|[A-Z]+( \[.*| \.\.\.)?$|--[a-z-]+$|Excludes:|Needs:)/
    term = trimmed(is_long ? $0 : substr($0, 1, 30))
    gsub(/,/, ", ", term)
    gsub(/ +/, " ", term)
    add_item(term, is_long ? "" : substr($0, 31))
    if (section == "COMMANDS") add_command(term)
    if (section == "OPTIONS") add_option(term)
}

END {
    if (usage == "" || flags == "") {
        print "cannot read the output of " command " --help" > "/dev/stderr"
        exit 1
    }
    if (form == "man") print_page()
    if (form == "commands") print commands
    if (form == "completion")
        printf "        '%s') commands='%s' flags='%s' options='%s' ;;\n", command, commands, flags, options
}
