#include "tools/lab/verbs.h"

#include <string.h>

#include "core/check.h"

static const struct {
    const char *sub;
    int (*run)(struct call *call);
} table[] = {
    {"up", command_lab_up},
    {"down", command_lab_down},
    {"status", command_lab_status},
    {"run", command_lab_run},
    {"restart", command_lab_restart},
    {"unconfine", command_lab_unconfine},
    {"public", command_lab_public},
    {"kill", command_lab_kill},
    {"stop", command_lab_stop},
    {"cont", command_lab_cont},
    {"split", command_lab_split},
    {"heal", command_lab_heal},
    {"hosts up", command_hosts_up},
    {"hosts down", command_hosts_down},
    {"hosts list", command_hosts_list},
    {"hosts cut", command_hosts_cut},
    {"hosts heal", command_hosts_heal},
    {"hosts delay", command_hosts_delay},
    {"hosts rate", command_hosts_rate},
    {"hosts loss", command_hosts_loss},
    {"hosts exec", command_hosts_exec},
};

int lab_run_verb(struct call *call)
{
    size_t i = 0;
    while (i < sizeof table / sizeof table[0] && strcmp(table[i].sub, call->args.command->sub) != 0) i++;
    check(i < sizeof table / sizeof table[0]);  // tools/cli/commands.c has a row without one here
    return table[i].run(call);
}
