// The events in a job's record (node/job/records.h): JSON lines that its supervisor only appends. Each has the
// format's version `v`, the `time` and the `event`; docs/reference/json.md has their further fields. A reader skips
// lines that a crash has torn, and those of another version. One thread.
#ifndef TOOLS_JOB_EVENTS_H
#define TOOLS_JOB_EVENTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

// Takes `fields`, which may be NULL. An event with a `status` ends something, and is synced. False with errno.
bool job_events_append(int folder, const char *event, json_t *fields);
// Holds disk space for so many further events of a sweep's jobs, or with 0 gives it back. False with errno.
bool job_events_reserve(int folder, uint32_t count);
FILE *job_events_open(const char *home, const char *id);  // NULL: there are none, as in a record of 1.7
// The caller releases the event. NULL: there is no further one so far.
json_t *job_events_next(FILE *events);

#endif
