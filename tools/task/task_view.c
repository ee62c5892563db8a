#include "tools/task/task_view.h"

#include <string.h>

#include "tools/task/task_names.h"

json_t *task_view_request(const char *id)
{
    return json_pack("{s:s, s:b}", "task", id, "reads_carried", true);
}

// Reads the first answer only.
static int ask_peer(struct call *call, const char *id, json_t **task)
{
    struct client c;
    json_t *answer = NULL;
    bool last;
    int final, status = client_open(&c, call);
    if (status) return status;
    status = client_send(&c, "task_follow", task_view_request(id));
    if (!status) status = client_next(&c, CLIENT_PATIENCE_MS, &answer, &last, &final);
    client_close(&c);
    *task = json_incref(json_object_get(answer, "task"));
    json_decref(answer);
    return status ? status : *task ? 0 : core_error_exit(CORE_ERR_FAILED);
}

static bool peer_has(const struct call *call, const char *id)
{
    json_t *answer = client_ask_once(call->home, "task_follow", task_view_request(id), CLIENT_PATIENCE_MS);
    const bool is_ambiguous = strcmp(field_text(answer, "error", ""), "USAGE") == 0;
    const bool has = json_object_get(answer, "task") || is_ambiguous;
    json_decref(answer);
    return has;
}

int task_view_open(struct call *call, const char *id, struct task_view *v)
{
    *v = (struct task_view){0};
    // The peer comes first, since it completes the id, and a whole id needs no search among the records.
    if (!peer_has(call, id) && task_record_open(call, id, &v->record)) v->task = task_record_last_state(&v->record);
    v->removed = v->task;
    int status = 0;
    if (!v->removed) {
        task_record_close(&v->record);
        status = ask_peer(call, id, &v->task);
        if (status) return status;
        (void)task_record_open(call, field_text(v->task, "id", "?"), &v->record);
    }
    if (!call->out.json) client_make_safe(v->task);
    v->parts = (uint64_t)field_number(v->task, "parts", 0);
    v->names = json_incref(json_object_get(v->record.order, "names"));
    return v->names ? 0 : task_names_fetch(call, v->task, &v->names);
}

void task_view_close(struct task_view *v)
{
    json_decref(v->task);
    json_decref(v->names);
    task_record_close(&v->record);
}

int task_view_follow(struct call *call, const struct task_view *v, json_t *fields,
                     bool (*take)(void *context, json_t *answer), void *context)
{
    struct client c;
    const int patience_ms = field_true(fields, "wait") ? -1 : CLIENT_PATIENCE_MS;
    int final = 0, status = client_open(&c, call);
    if (status) {
        json_decref(fields);
        return status;
    }
    json_object_set(fields, "task", json_object_get(v->task, "id"));
    json_object_set_new(fields, "reads_carried", json_boolean(!call->out.json));
    status = client_send(&c, "task_follow", fields);
    for (bool last = false; !status && !last;) {
        json_t *answer;
        status = client_next(&c, patience_ms, &answer, &last, &final);
        if (!answer) break;
        if (!call->out.json) client_make_safe(answer);
        last |= !take(context, answer);
        json_decref(answer);
    }
    client_close(&c);
    return status ? status : final;
}
