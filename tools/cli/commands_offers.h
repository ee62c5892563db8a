// Rows of the command table for listing, offering and removing data; only commands.c includes this.
#ifndef TOOLS_CLI_COMMANDS_OFFERS_H
#define TOOLS_CLI_COMMANDS_OFFERS_H

#include "tools/cli/verbs.h"

static const struct flag data_offer_flags[] = {
    {"to", 0, FLAG_TEXT, "MEMBER", "who may compute on it: name or id; repeatable", true},
    {"quota", 0, FLAG_COUNT, "N", "pieces of code that each of them may run " USUAL(OFFER_QUOTA), false},
};

static const struct flag data_ls_flags[] = {
    {"all", 0, FLAG_SWITCH, NULL, "also ask the members what they offer to you", false},
};

static const struct flag data_log_flags[] = {
    {"source", 0, FLAG_TEXT, "HASH", "print the source of this code", false},
};

// clang-format off
#define OFFER_COMMANDS                                                                                                 \
    {"data", "offer", "NAME FILE|FOLDER", 2, 2, false, FLAGS(data_offer_flags), "let members compute on your data",    \
     "The files stay where they are. The members that you name can run any code on them, and so could read them; "     \
     "all others learn nothing. Offer them again after a change (docs/tables.md).",                                   \
     command_data_offer},                                                                                              \
    {"data", "log", "NAME", 1, 1, false, FLAGS(data_log_flags), "show who ran which code on an offer",                 \
     "The log is signed by this peer, and stays after 'data rm'.", command_data_log},                                  \
    {"data", "ls", "", 0, 0, false, FLAGS(data_ls_flags), "list this peer's named texts and offers", NULL,             \
     command_data_ls},                                                                                                 \
    {"data", "rm", "NAME", 1, 1, false, NULL, 0, "remove a text, or withdraw an offer",                                \
     "Work on an offer ends at once. Its files stay as they are.", command_data_remove}
// clang-format on

#endif
