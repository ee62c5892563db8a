// One call of the command line: its arguments, its output and its home. Passed to every verb.
#ifndef TOOLS_CLI_CALL_H
#define TOOLS_CLI_CALL_H

#include <stdbool.h>

#include "node/home/home.h"
#include "tools/cli/args.h"
#include "tools/cli/output.h"

enum { CALL_WORDS_SIZE = HOME_PATH_SIZE + 32 };

struct call {
    struct args args;
    size_t given;  // number of flags in args.set from the command line, which come first
    struct output out;
    bool changed;                   // `up --cluster` has changed the home, or starts its peer
    char home[HOME_PATH_SIZE];      // absolute
    char program[HOME_PATH_SIZE];   // this binary
    char mycel[CALL_WORDS_SIZE];    // beginning of commands for the same home: "mycel --home DIR"; also in out.mycel
    char **argv;                    // the command line as main got it
    int (*lab)(struct call *call);  // runs a verb of `lab`
};

// Lets the settings of mycel.conf count as flags on the command line, in place of those that it read before. USAGE with
// args.error filled.
CORE_MUST_USE enum core_err call_apply_conf(struct call *call);
// Makes `path` (absolute) the call's home.
void call_set_home(struct call *call, const char *path);

// Parses the command line and runs the verb; returns the exit status. `lab` runs the verbs of `mycel lab`, whose module
// (tools/lab) stands above this one.
int tools_main(int argc, char **argv, int (*lab)(struct call *call));

#endif
