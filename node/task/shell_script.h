// Scripts of POSIX shells, as far as placeholders need them: which word of a command is one, and how a place in it is
// quoted. A misjudged place can split a value into words, but never runs it, since shells don't parse the values of
// variables. Pure; any thread.
#ifndef NODE_TASK_SHELL_SCRIPT_H
#define NODE_TASK_SHELL_SCRIPT_H

#include "core/bytes.h"

// Starts zeroed.
struct shell_call {
    bool in_options;   // the words follow a shell's name
    bool has_script;   // -c was among them
    bool skips_value;  // the next word belongs to an option, as in -o pipefail
};

// Takes a command's next word. True: it is a shell's script, as in `env A=1 bash -ec SCRIPT`.
bool shell_call_takes(struct shell_call *call, const char *word);

enum { SHELL_DEPTH_MAX = 64 };

// Starts zeroed, but for `script`.
struct shell_scan {
    const char *script;
    size_t at;
    char open[SHELL_DEPTH_MAX];  // the quotes and brackets around `at`, the innermost last
    unsigned depth;
    bool awaits_document;  // this line has `<<`
    bool in_document;      // a here-document has begun; its end isn't sought
};

// Moves over the next character, or the few that belong together. The script must go on.
void shell_scan_step(struct shell_scan *scan);
bool shell_scan_begins_word(const struct shell_scan *scan);
// Writes a use of the variable that gives its value unchanged at the present place. `w` has the script up to there.
void shell_write_variable(const struct shell_scan *scan, const char *variable, struct writer *w);

// Does the text mean itself, wherever it stands in a script?
bool shell_text_is_plain(struct slice text);
// Bash runs commands in a value such as a[$(date)] where it takes that for a number or a variable's name. Could this
// script do so?
bool shell_may_evaluate(const char *script, struct slice value);

#endif
