// The role of plain programs, which a channel gets if its order's words choose no other (warm_role.h).
#include <stdio.h>
#include <string.h>

#include "core/text.h"
#include "node/task/tasks.h"
#include "node/task/workers/warm_calls.h"

// While a program's worker waits, its text names the holder of the card.
static const char *say_card_holder(const struct warm_channel *c, bool has_started)
{
    return has_started ? "" : c->text;
}

static const char *hear_card_holder(struct warm_channel *c, const char *text, uint32_t *value)
{
    (void)value;
    if (strlen(text) < TASK_WHY_SIZE && text_is_plain(text, strlen(text)))
        snprintf(c->text, sizeof c->text, "%s", text);
    return "";
}

const struct warm_role warm_program_role = {.takes_calls = true,
                                            .open = warm_lender_open_worker,
                                            .kill = warm_lender_kill,
                                            .say = say_card_holder,
                                            .asker_opened = warm_calls_opened,
                                            .hear = hear_card_holder,
                                            .asker_ended = warm_calls_ended};

// NULL: none of the roles, which end with NULL, is for these words.
static const struct warm_role *find_role(const struct warm_role *const *roles, struct slice program)
{
    while (*roles && !(*roles)->is_for(program)) roles++;
    return *roles;
}

const struct warm_role *warm_role_of(const struct tasks *all, struct slice program)
{
    static const struct warm_role *const of_loops[] = {&warm_holder_role, &warm_keeper_role, NULL};
    const struct warm_role *role = find_role(of_loops, program);
    if (!role && all->job_hooks) role = find_role(all->job_hooks->roles, program);
    return role ? role : &warm_program_role;
}
