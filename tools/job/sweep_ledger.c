#include "tools/job/sweep_ledger.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/records.h"
#include "tools/cli/client.h"
#include "tools/job/events.h"
#include "tools/job/machine.h"

const char *const sweep_state_names[SWEEP_STATES] = {"waiting", "running", "done", "failed", "cancelled"};

enum sweep_state sweep_state_of(const char *name)
{
    enum sweep_state state = SWEEP_WAITING;
    while (state < SWEEP_STATES && strcmp(sweep_state_names[state], name) != 0) state++;
    return state;
}

void sweep_ledger_grow(struct sweep_ledger *l)
{
    const uint32_t count = (uint32_t)json_array_size(l->list);
    l->entries = realloc(l->entries, (count + 1) * sizeof *l->entries);
    check(l->entries && count >= l->count);
    l->counts[SWEEP_WAITING] += count - l->count;
    while (l->count < count) l->entries[l->count++] = (struct sweep_entry){SWEEP_WAITING, 0};
}

void sweep_ledger_set(struct sweep_ledger *l, uint32_t number, enum sweep_state state, int status)
{
    if (!number || number > l->count || state >= SWEEP_STATES) return;
    struct sweep_entry *entry = &l->entries[number - 1];
    l->counts[entry->state]--;
    l->counts[state]++;
    *entry = (struct sweep_entry){(uint8_t)state, (uint8_t)status};
}

void sweep_ledger_cancel_open(struct sweep_ledger *l)
{
    for (uint32_t i = 0; i < l->count; i++)
        if (l->entries[i].state < SWEEP_DONE) sweep_ledger_set(l, i + 1, SWEEP_CANCELLED, JOB_CANCELLED_STATUS);
}

static uint32_t read_number(const json_t *value)
{
    const json_int_t number = json_integer_value(value);
    return number > 0 && number <= UINT32_MAX ? (uint32_t)number : 0;
}

static void take_event(struct sweep_ledger *l, const json_t *event)
{
    const char *kind = field_text(event, "event", "");
    const json_t *queued = json_object_get(event, "jobs");
    if (strcmp(kind, "job") == 0)
        sweep_ledger_set(l, read_number(json_object_get(event, "job")), sweep_state_of(field_text(event, "state", "")),
                         (uint8_t)read_number(json_object_get(event, "status")));
    if (strcmp(kind, "ended") == 0 || strcmp(kind, "resumed") == 0) sweep_ledger_cancel_open(l);
    for (size_t i = 0; strcmp(kind, "queued") == 0 && i < json_array_size(queued); i++)
        sweep_ledger_set(l, read_number(json_array_get(queued, i)), SWEEP_WAITING, 0);
}

// A supervisor may die between an event and its sync, and no reader may call a job done that a power cut would forget.
void sweep_ledger_update(struct sweep_ledger *l)
{
    const uint32_t done = l->counts[SWEEP_DONE];
    for (json_t *event; l->events && (event = job_events_next(l->events)); json_decref(event)) take_event(l, event);
    if (l->counts[SWEEP_DONE] > done) (void)fdatasync(fileno(l->events));
}

bool sweep_ledger_open(struct sweep_ledger *l, const char *home, const char *id)
{
    char path[PATH_MAX];
    *l = (struct sweep_ledger){.list = json_load_file(job_record_path(path, home, id, SWEEP_LIST), 0, NULL)};
    if (!json_is_array(l->list)) {
        sweep_ledger_close(l);
        return false;
    }
    sweep_ledger_grow(l);
    l->events = job_events_open(home, id);
    sweep_ledger_update(l);
    return true;
}

void sweep_ledger_close(struct sweep_ledger *l)
{
    if (l->events) fclose(l->events);
    json_decref(l->list);
    free(l->entries);
    *l = (struct sweep_ledger){0};
}

json_t *sweep_ledger_counts(const struct sweep_ledger *l)
{
    json_t *counts = json_pack("{s:I}", "total", (json_int_t)l->count);
    for (int state = 0; state < SWEEP_STATES; state++)
        json_object_set_new(counts, sweep_state_names[state], json_integer(l->counts[state]));
    return counts;
}

const char *sweep_ledger_name(const struct sweep_ledger *l, uint32_t number)
{
    const char *name = json_string_value(json_array_get(json_array_get(l->list, number - 1), 1));
    return name ? name : "";
}
