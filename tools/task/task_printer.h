// Printer of parts' output: stdout to stdout and stderr to stderr, each byte once, whether it comes live or with the
// part's result. On a terminal the text can't move the cursor, and a progress bar shows its last state. One thread.
#ifndef TOOLS_TASK_TASK_PRINTER_H
#define TOOLS_TASK_TASK_PRINTER_H

#include "tools/cli/output.h"

// A part's stdout or stderr in an open file; `fd` -1: it has none.
struct task_text {
    int fd;
    uint64_t at, size;
};

// Starts zeroed, but for the first five.
struct task_printer {
    const struct output *out;
    uint64_t parts;
    bool ends;      // JSON, with the end of each text
    bool tags;      // each line begins with the part's name and a tab
    bool headings;  // a note names the part whenever another one's output follows
    uint64_t last;  // that part, from 1
    bool failed;    // stdout is a file that can't be written, or a text can't be read
    struct printed_part *printed;
};

// Prints an `output` of the peer (docs/reference/json.md).
void task_printer_live(struct task_printer *p, const json_t *output, const char *name);
// Prints a part's whole stdout and stderr, but for what was printed live. Later live output of the part is ignored.
void task_printer_result(struct task_printer *p, uint64_t part, const char *name, const struct task_text texts[2]);
void task_printer_close(struct task_printer *p);

#endif
