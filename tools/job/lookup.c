#include "tools/job/lookup.h"

#include <string.h>

#include "node/control/digits.h"

bool job_has_ended(const json_t *row)
{
    return json_is_integer(json_object_get(row, "status"));
}

static int refuse_digits(const struct call *call, const char *digits, uint32_t matches)
{
    if (matches || strlen(digits) < DIGITS_LEAST) {
        output_error(&call->out, "USAGE", "'%s' is too short for a job's ID; 'mycel job ls' lists the jobs", digits);
        return core_error_exit(CORE_ERR_USAGE);
    }
    output_error(&call->out, "NOT_FOUND", "no job has the ID '%s'; 'mycel job ls' lists the jobs", digits);
    return core_error_exit(CORE_ERR_NOT_FOUND);
}

// The peer knows the present state of a job that hasn't ended, and the record knows its command.
int job_find(struct call *call, const char *digits, json_t **row)
{
    char id[JOB_ID_DIGITS + 1] = "";
    uint32_t matches = job_record_find(call->home, digits, id);
    json_t *answer = client_ask_quietly(call->home, "ranks_ls", NULL, CLIENT_PATIENCE_MS), *listed;
    size_t i;
    *row = matches ? job_record_read(call->home, id) : NULL;
    if (!*row) matches = 0;
    json_array_foreach(json_object_get(answer, "jobs"), i, listed)
    {
        if (strncasecmp(field_text(listed, "id", ""), digits, strlen(digits)) != 0) continue;
        if (!*row || strcmp(field_text(listed, "id", ""), id) != 0) matches++;
        if (!*row) *row = json_object();
        if (!job_has_ended(*row)) json_object_update(*row, listed);
    }
    json_decref(answer);
    if (matches == 1 && strlen(digits) >= DIGITS_LEAST) return 0;
    json_decref(*row);
    *row = NULL;
    return refuse_digits(call, digits, matches);
}

int job_find_record(struct call *call, const char *digits, char id[JOB_ID_DIGITS + 1])
{
    json_t *row;
    if (job_record_find(call->home, digits, id) == 1) return 0;
    const int status = job_find(call, digits, &row);
    if (status) return status;
    if (field_true(row, "own"))
        output_error(&call->out, "REFUSED", "this job has no record; its command shows its output and status");
    else if (field_number(row, "busy_here", 0) > 0)
        output_error(&call->out, "REFUSED",
                     "only %s has this job's record; 'mycel logs --script %s' shows its output on this machine",
                     field_text(row, "by", "?"), digits);
    else
        output_error(&call->out, "REFUSED", "only %s has this job's output and status", field_text(row, "by", "?"));
    json_decref(row);
    return core_error_exit(CORE_ERR_REFUSED);
}
