// Warnings of a queue (queue.h): texts about launches that have run all the same. Each subject is kept once.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/queue/progress.h"
#include "hip/arrays/queue/queue.h"

enum { WARNINGS_MAX = 1024 };  // a member could send any number

struct queue_warning {
    struct queue_warning *next;
    enum array_warning kind;
    bool is_taken;
    char text[ARRAY_WHY_SIZE];
};

void queue_warn(void *queue, enum array_warning kind, const char *text)
{
    struct mycel_queue *q = queue;
    uint32_t count = 0;
    pthread_mutex_lock(&q->lock);
    struct queue_warning **at = &q->warnings;
    while (*at && strncmp((*at)->text, text, strcspn(text, ":") + 1) != 0) {
        at = &(*at)->next;
        count++;
    }
    if (!*at && count < WARNINGS_MAX && (*at = calloc(1, sizeof **at))) {
        snprintf((*at)->text, ARRAY_WHY_SIZE, "%s", text);
        (*at)->kind = kind;
        (*at)->is_taken = kind == ARRAY_WARNING_URGENT;
        q->untaken_warnings += !(*at)->is_taken;
        progress_erase(q->line);
        if (!q->forgives || (*at)->is_taken) fprintf(stderr, "mycel: warning: %s\n", text);
    }
    pthread_mutex_unlock(&q->lock);
}

// Once for a process, whose queues on a mesh may have audits all the same.
void queue_warn_of_missing_audits(void)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    const char *percent = getenv("MYCEL_AUDITS");
    if (!percent || !percent[strspn(percent, "0.")] || atomic_flag_test_and_set(&has_warned)) return;
    fputs("mycel: warning: MYCEL_AUDITS has no effect on arrays that aren't on a mesh\n", stderr);
}

bool queue_take_warning(struct mycel_queue *q, char text[ARRAY_WHY_SIZE])
{
    if (!q->untaken_warnings) return false;
    pthread_mutex_lock(&q->lock);
    struct queue_warning *w = q->warnings;
    while (w && w->is_taken) w = w->next;
    if (w) {
        memcpy(text, w->text, ARRAY_WHY_SIZE);
        w->is_taken = true;
        q->untaken_warnings--;
    }
    pthread_mutex_unlock(&q->lock);
    return w;
}

// A member's text has only printable letters. Returns the new end.
static char *write_quoted(char *to, const char *text, size_t size)
{
    *to++ = '"';
    for (size_t k = 0; k < size; k++) *to++ = strchr("\"\\", text[k]) ? '?' : text[k];
    *to++ = '"';
    return to;
}

void queue_add_on_cores(const struct mycel_queue *q, char *json, size_t size)
{
    static const char subject[] = "kernel ", field[] = ",\"on_cores\":{";
    const size_t used = size ? strlen(json) : 0;
    if (!used || json[used - 1] != '}') return;
    char *const first = json + used - 1, *end = first;
    for (const struct queue_warning *w = q->warnings; w; w = w->next) {
        if (w->kind != ARRAY_WARNING_ON_CORES) continue;
        const char *name = w->text + strlen(subject), *middle = strstr(w->text, ARRAY_ON_CORES_BECAUSE);
        const bool fits = sizeof field + strlen(w->text) < size - (size_t)(end - json);
        if (!middle || middle < name || !fits) continue;
        const char *reason = middle + strlen(ARRAY_ON_CORES_BECAUSE);
        end = write_quoted(stpcpy(end, end == first ? field : ","), name, (size_t)(middle - name));
        end = write_quoted(stpcpy(end, ":"), reason, strlen(reason));
    }
    if (end > first) (void)stpcpy(end, "}}");
}

void queue_forget_warnings(struct mycel_queue *q)
{
    for (struct queue_warning *w; (w = q->warnings); free(w)) q->warnings = w->next;
}
