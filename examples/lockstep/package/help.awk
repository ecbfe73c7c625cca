# Converts the output of `COMMAND --help`. The variable `form` says into what:
#   man          a man page
#   completion   one case for completion.bash.in
#   commands     the names of the commands below this one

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
    commands = commands (commands == "" ? "" : " ") name
    see_also = see_also (see_also == "" ? "" : ",\n") ".BR " roff(page "-" name) " (1)"
}

function add_option(term,    words, takes_value) {
    takes_value = split(term, words, " ") > 1
    gsub(/,/, " ", words[1])
    if (takes_value) options = options " " words[1]
    else flags = flags " " words[1]
}

function print_page(    i) {
    print ".TH " toupper(page) " 1 \"\" \"Lockstep " version "\" \"User Commands\"\n.ad l\n.nh"
    print ".SH NAME\n" page " \\- " roff(summary)
    print ".SH SYNOPSIS\n" roff(usage)
    for (i = 1; i <= items; i++) {
        if (sections[i] != sections[i - 1]) print ".SH " sections[i]
        print ".TP\n\\fB" roff(terms[i]) "\\fR\n" roff(texts[i])
    }
    if (notes != "") printf ".SH NOTES\n%s", notes
    if (see_also != "") print ".SH SEE ALSO\n" see_also
}

BEGIN {
    page = program = command
    gsub(/ /, "-", page)
    sub(/ .*/, "", program)
    if (program != command) see_also = ".BR " roff(program) " (1)"
}

NR == 1 { summary = $0; next }
/^Usage: / { usage = substr($0, 8); next }
/^Positionals:$/ { section = "OPERANDS"; next }
/^Options:$/ { section = "OPTIONS"; next }
/^Subcommands:$/ { section = "COMMANDS"; next }
/^$/ { section = ""; next }

# The text of an item begins in column 31, or in the next line if the item's name is too long.
section != "" && /^   / { sub(/^ +/, ""); texts[items] = texts[items] (texts[items] == "" ? "" : " ") $0; next }
section != "" {
    is_long = length($0) <= 30 || substr($0, 30, 1) != " "
    term = is_long ? substr($0, 3) : substr($0, 3, 28)
    sub(/ +$/, "", term)
    add_item(term, is_long ? "" : substr($0, 31))
    if (section == "COMMANDS") add_command(term)
    if (section == "OPTIONS") add_option(term)
    next
}

# The simulator names its commands below its options.
/^Other commands, each with --help: / && program == command {
    count = split(substr($0, index($0, program) + length(program)), names, /[ ,.]+/)
    for (n = 1; n <= count; n++) if (names[n] != "") add_command(names[n])
}
{ notes = notes roff($0) "\n" }

END {
    if (usage == "" || flags == "") {
        print "cannot read the output of " command " --help" > "/dev/stderr"
        exit 1
    }
    if (form == "man") print_page()
    if (form == "commands") print commands
    if (form == "completion")
        printf "        '%s') commands='%s' flags='%s' options='%s' ;;\n", command, commands, substr(flags, 2), substr(options, 2)
}
