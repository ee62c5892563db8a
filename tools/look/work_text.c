#include "tools/look/work_text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/client.h"

__attribute__((format(printf, 2, 3))) static void append(char *out, const char *format, ...)
{
    const size_t used = strlen(out);
    va_list args;
    va_start(args, format);
    vsnprintf(out + used, WORK_TEXT_SIZE - used, format, args);
    va_end(args);
}

const json_t *work_shown(const json_t *status)
{
    const json_t *folded = json_object_get(status, "folded");
    return json_is_object(folded) ? folded : status;
}

bool work_is_queue(const json_t *row)
{
    return strcmp(field_text(row, "kind", ""), "queue") == 0;
}

bool work_is_sweep(const json_t *row)
{
    return json_is_object(json_object_get(row, "sweep"));
}

bool work_is_job(const json_t *row)
{
    return strcmp(field_text(row, "kind", ""), "ranks") == 0;
}

const char *work_text_kind(const json_t *row)
{
    return work_is_job(row) ? "job" : field_text(row, "kind", "?");
}

bool work_is_training(const json_t *row)
{
    return !strcmp(field_text(row, "kind", ""), "run") || work_is_job(row);
}

char *work_text_absence(char out[WORK_TEXT_SIZE], const json_t *entry)
{
    const char *remedy = field_text(entry, "remedy", "");
    snprintf(out, WORK_TEXT_SIZE, "%s doesn't train: %s%s%s", field_text(entry, "peer", "?"),
             field_text(entry, "cause", ""), remedy[0] ? "; " : "", remedy);
    return out;
}

static void append_count(char *out, double count, const char *one, const char *several)
{
    if (count > 0) append(out, "%s%.0f %s", out[0] ? ", " : "", count, count == 1 ? one : several);
}

// An ended sweep may still count jobs as waiting or running.
char *work_text_sweep(char out[WORK_TEXT_SIZE], const json_t *row, bool with_done)
{
    const json_t *counts = json_object_get(row, "sweep");
    const double running = field_number(counts, "running", 0), waiting = field_number(counts, "waiting", 0);
    const char *state = field_text(row, "state", "");
    const bool has_ended = strcmp(state, "running") != 0 && strcmp(state, "waiting") != 0;
    out[0] = 0;
    append_count(out, has_ended ? 0 : running, "running", "running");
    append_count(out, has_ended ? 0 : waiting, "waiting", "waiting");
    append_count(out, with_done ? field_number(counts, "done", 0) : 0, "done", "done");
    append_count(out, field_number(counts, "failed", 0), "failed", "failed");
    append_count(out, field_number(counts, "cancelled", 0), "cancelled", "cancelled");
    append_count(out, has_ended ? running + waiting : 0, "not run", "not run");
    return out;
}

static char *describe_sweeps_progress(char out[WORK_TEXT_SIZE], const json_t *row, bool brief)
{
    const json_t *counts = json_object_get(row, "sweep");
    const double total = field_number(counts, "total", 0);
    char others[WORK_TEXT_SIZE];
    snprintf(out, WORK_TEXT_SIZE, "%.0f%s%.0f", field_number(counts, "done", 0), brief ? "/" : " of ", total);
    if (brief) return out;
    append(out, total == 1 ? " job" : " jobs");
    if (work_text_sweep(others, row, false)[0]) append(out, " (%s)", others);
    return out;
}

char *work_text_progress(char out[WORK_TEXT_SIZE], const json_t *row, bool brief)
{
    if (work_is_sweep(row)) return describe_sweeps_progress(out, row, brief);
    const json_t *steps = json_object_get(row, "progress");
    const bool has_steps = json_is_object(steps);
    const double done = field_number(steps, "steps", field_number(row, "done", -1));
    const double total = field_number(has_steps ? steps : row, "total", 0);
    const double failed = field_number(row, "failed", 0), counted = total > 0 ? total : done;
    const char *unit = has_steps ? "step" : field_text(row, "unit", "part");
    out[0] = 0;
    if (done < 0) return out;
    append(out, "%.0f", done);
    if (total > 0) append(out, "%s%.0f", brief ? "/" : " of ", total);
    if (brief) return out;
    append(out, " %s%s", unit, counted == 1 ? "" : "s");
    if (failed > 0) append(out, " (%.0f failed)", failed);
    return out;
}

char *work_text_hosts(char out[WORK_TEXT_SIZE], const json_t *row)
{
    const json_t *hosts = json_object_get(row, "hosts"), *host;
    const double more = field_number(row, "host_count", 0) - (double)json_array_size(hosts);
    size_t i;
    out[0] = 0;
    json_array_foreach(hosts, i, host)
    {
        append(out, "%s%.32s", i ? ", " : "on ", field_text(host, "peer", "?"));
        if (field_number(host, "busy", 0) > 0) append(out, " (%.0f)", field_number(host, "busy", 0));
    }
    if (more > 0) append(out, " and %.0f more", more);
    return out;
}

char *work_text_reason(char out[WORK_TEXT_SIZE], const json_t *row)
{
    const json_t *wait = json_object_get(row, "waiting");
    const char *remedy = field_text(wait, "remedy", "");
    snprintf(out, WORK_TEXT_SIZE, "%s%s%s", field_text(wait, "cause", ""), remedy[0] ? "; " : "", remedy);
    return out;
}

char *work_text_title(char out[WORK_TEXT_SIZE], const json_t *row)
{
    const long minutes = (long)field_number(row, "idle_s", 0) / 60;
    out[0] = 0;
    if (json_is_integer(json_object_get(row, "idle_s"))) {
        if (minutes < 60)
            append(out, "[idle %ldm] ", minutes);
        else
            append(out, "[idle %ldh%02ldm] ", minutes / 60, minutes % 60);
    }
    append(out, "%s", field_text(row, "title", ""));
    return out;
}

char *work_text_queue(char out[WORK_TEXT_SIZE], const json_t *row, bool brief)
{
    char reason[WORK_TEXT_SIZE];
    const double done = field_number(row, "done", 0), failed = field_number(row, "failed", 0);
    const double waiting = field_number(row, "jobs_waiting", 0), unfinished = field_number(row, "total", 0) - done;
    out[0] = 0;
    if (!brief) {
        append_count(out, unfinished - waiting, "runs", "run");
        append_count(out, done - failed, "ready", "ready");
    }
    append_count(out, failed, "failed", "failed");
    append_count(out, waiting, "waits", "wait");
    if (unfinished > 0 && work_text_reason(reason, row)[0]) append(out, "%s%s", out[0] ? ": " : "", reason);
    return out;
}
