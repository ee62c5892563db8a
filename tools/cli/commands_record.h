// Flags and rows of the commands about records, for the table in commands.c. The application adds `record export`.
#ifndef TOOLS_CLI_COMMANDS_RECORD_H
#define TOOLS_CLI_COMMANDS_RECORD_H

#include "tools/cli/commands.h"

static const struct flag record_verify_flags[] = {
    {"since", 0, FLAG_FILE, "CHECKPOINT", "check that the log extends this older checkpoint", false},
    {"witness", 0, FLAG_TEXT, "KEY", "require this witness's cosignature; repeatable", true},
    {"replay", 0, FLAG_SWITCH, NULL, "recompute it (a run's newest unit; a kernel's parts)", false},
    {"timeout", 0, FLAG_DURATION, "TIME", "time limit for a kernel's part (" DEFAULT_OF(PART_HOURS) "h)", false},
    {"proof", 0, FLAG_FILE, "FILE", "write a proof to this file if the unit is wrong", false},
    {"objects", 0, FLAG_FILE, "DIR", "a record with the data that a proof needs", false},
};

static const struct flag record_cosign_flags[] = {WITNESS_FLAG};

// clang-format off
#define RECORD_COMMANDS \
    {"record", NULL, "", 0, 0, false, NULL, 0, "public records of runs and kernels, which anyone can verify", \
     "A record is a folder with the signed results of a run or a kernel, and the data for replaying them. You can " \
     "verify it without a peer and without a network. 'mycel kernel run --record DIR' writes a kernel's.", NULL}, \
    {"record", "show", "RUN|DIR", 1, 1, false, NULL, 0, "show who computed what, when, and on which data", \
     "Also shows which units of a run can be recomputed at once.", command_record_show}, \
    {"record", "verify", "DIR|FILE [PART]", 1, 2, false, FLAGS(record_verify_flags), \
     "verify a record, a model file, or a proof", \
     "Exit status 6: it is wrong, and the first error is named. In a run, PART is ROUND/SLOT: a unit, the work of " \
     "one member in one round. In a public run it is ROUND/UNIT, ROUND, FIRST-LAST or all. " \
     "In a kernel it is a part's number; the recorded source is compiled and run in the " \
     "sandbox. A GGUF file of 'model export RUN' is compared with a second export by this home's peer. A proof is " \
     "a small file that shows to anyone that a unit is wrong.", \
     command_record_verify}, \
    {"record", "cosign", "DIR", 1, 1, false, FLAGS(record_cosign_flags), "have witnesses cosign a record", \
     "A witness cosigns one history of a record, and no other. Its operator must first register the key in the " \
     "file checkpoint.vkey. Exit status 6: a witness knows another history.", \
     command_record_cosign}, \
    {"record", "compile", "COMPILER", 1, 1, false, NULL, 0, "compile a recorded kernel inside a sandbox", \
     args_internal, command_record_compile}
// clang-format on

#endif
