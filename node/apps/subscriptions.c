// Topics to which apps subscribed, and the messages that wait for them.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/apps/apps.h"
#include "node/control/control_server.h"
#include "node/control/job_scope.h"
#include "node/parts.h"
#include "node/runtime.h"

struct subscriber *apps_subscriber(struct apps *all, uint64_t app)
{
    struct subscriber *s = all->subscribers;
    while (s && s->app != app) s = s->next;
    return s;
}

static struct subscriber *subscriber_add(struct apps *all, uint64_t app)
{
    struct subscriber *s = apps_subscriber(all, app);
    if (s || !(s = calloc(1, sizeof *s))) return s;
    s->app = app;
    s->next = all->subscribers;
    all->subscribers = s;
    return s;
}

bool apps_takes(const struct subscriber *s, struct slice topic, bool requests)
{
    for (const struct subscription *t = s->topics; t; t = t->next) {
        if (requests && !t->requests) continue;
        if (t->below ? topic.size < t->size : topic.size != t->size) continue;
        if (memcmp(topic.data, t->topic, t->size) == 0) return true;
    }
    return false;
}

void apps_subscribe(struct apps *all, struct app *app, const struct client_frame *f)
{
    struct slice topic = f->subscribe.topic;
    const bool below = topic.size && topic.data[topic.size - 1] == '*';
    topic.size -= below;
    if (!(below && topic.size == 0) && !app_topic_is_valid(topic)) {
        app_fail(app, f->call, MYCEL_USAGE,
                 "invalid topic: expected up to %d bytes on one line, such as garden/soil; a final '*' is a wildcard",
                 APP_TOPIC_MAX);
        return;
    }
    struct subscriber *s = subscriber_add(all, app->serial);
    if (s && s->topic_count == APPS_TOPICS_MAX) {
        runtime_refused(all->parts->rt, APPS_TOPICS_MAX, "topics of a program", "use a final '*' as a wildcard");
        app_fail(app, f->call, MYCEL_LIMIT, "a program subscribes to at most %d topics; use a final '*' as a wildcard",
                 APPS_TOPICS_MAX);
        return;
    }
    struct subscription *t = s ? calloc(1, sizeof *t) : NULL;
    if (!t) {
        app_fail(app, f->call, MYCEL_NO_MEMORY, "the peer is out of memory for another subscription");
        return;
    }
    t->requests = f->subscribe.requests != 0;
    t->below = below;
    t->size = (uint32_t)topic.size;
    memcpy(t->topic, topic.data, topic.size);
    t->next = s->topics;
    s->topics = t;
    s->topic_count++;
    app_done(app, f->call);
}

// ---- queues ----

static void send_message(struct apps *all, struct subscriber *s, uint64_t request, const struct core_id *from,
                         struct slice topic, struct slice data)
{
    struct app *app = app_find(all->parts->control, s->app);
    struct client_frame f = {.type = FRAME_MESSAGE, .data = data};
    f.message = (struct frame_message){.request = request, .topic = topic};
    memcpy(f.message.from.bytes, from->bytes, sizeof f.message.from.bytes);
    if (!app) return;  // it ends
    s->credits--;
    app_send(app, &f);
}

static void send_loss(struct apps *all, struct subscriber *s)
{
    char text[256];
    struct app *app = app_find(all->parts->control, s->app);
    const int size = snprintf(text, sizeof text,
                              "%llu published message%s lost, since more than %d MiB waited for this program; receive "
                              "them sooner, or publish fewer",
                              (unsigned long long)s->lost, s->lost == 1 ? " was" : "s were", APPS_QUEUE_BYTES >> 20);
    struct client_frame f = {
        .type = FRAME_MESSAGE, .error = MYCEL_LIMIT, .data = {(const uint8_t *)text, (size_t)size}};
    s->lost = 0;
    s->credits--;
    if (app) app_send(app, &f);
}

static void drop_first(struct subscriber *s)
{
    struct waiting_message *m = s->first;
    s->first = m->next;
    if (!s->first) s->last = NULL;
    s->waiting_bytes -= sizeof *m + m->topic_size + m->size;
    free(m);
}

// Published messages are dropped for new ones, the oldest first; requests stay.
static bool make_room(struct subscriber *s, uint64_t bytes)
{
    while (s->waiting_bytes + bytes > APPS_QUEUE_BYTES && s->first && !s->first->request) {
        drop_first(s);
        s->lost++;
    }
    return s->waiting_bytes + bytes <= APPS_QUEUE_BYTES;
}

bool apps_deliver(struct apps *all, struct subscriber *s, uint64_t request, const struct core_id *from,
                  struct slice topic, struct slice data)
{
    const struct app *app = app_find(all->parts->control, s->app);
    if (app && !job_scope_has_host(app->session->scope, from)) return false;
    if (s->credits && !s->first) {
        send_message(all, s, request, from, topic, data);
        return true;
    }
    const uint64_t bytes = sizeof(struct waiting_message) + topic.size + data.size;
    // One request always finds room, however large it is.
    const bool has_room = make_room(s, bytes) || (request && !s->first);
    struct waiting_message *m = has_room ? malloc(bytes) : NULL;
    if (!m) {
        s->lost += !request;
        return false;
    }
    *m = (struct waiting_message){
        .request = request, .from = *from, .topic_size = (uint32_t)topic.size, .size = data.size};
    memcpy(m->bytes, topic.data, topic.size);
    if (data.size) memcpy(m->bytes + topic.size, data.data, data.size);
    if (s->last)
        s->last->next = m;
    else
        s->first = m;
    s->last = m;
    s->waiting_bytes += bytes;
    return true;
}

void apps_withdraw(struct subscriber *s, uint64_t request)
{
    struct waiting_message **at = &s->first, *before = NULL;
    while (*at && (*at)->request != request) {
        before = *at;
        at = &before->next;
    }
    struct waiting_message *m = *at;
    if (!m) return;  // the app has it
    *at = m->next;
    if (s->last == m) s->last = before;
    s->waiting_bytes -= sizeof *m + m->topic_size + m->size;
    free(m);
}

void apps_receive(struct apps *all, struct app *app, const struct client_frame *f)
{
    enum { CREDITS_MAX = 1024 };
    struct subscriber *s = subscriber_add(all, app->serial);
    if (!s) return;
    const uint64_t credits = (uint64_t)s->credits + f->receive.credits;
    s->credits = credits > CREDITS_MAX ? CREDITS_MAX : (uint32_t)credits;
    if (s->credits && s->lost) {
        send_loss(all, s);
        if (!app_find(all->parts->control, app->serial)) return;
    }
    while (s->credits && s->first) {
        const struct waiting_message *m = s->first;
        send_message(all, s, m->request, &m->from, (struct slice){m->bytes, m->topic_size},
                     (struct slice){m->bytes + m->topic_size, m->size});
        drop_first(s);
        if (!app_find(all->parts->control, app->serial)) return;  // it doesn't read, and its session ends
    }
}

void apps_unsubscribe(struct apps *all, uint64_t app)
{
    struct subscriber **at = &all->subscribers;
    while (*at && (*at)->app != app) at = &(*at)->next;
    struct subscriber *s = *at;
    if (!s) return;
    *at = s->next;
    while (s->first) drop_first(s);
    for (struct subscription *t = s->topics, *next; t; t = next) {
        next = t->next;
        free(t);
    }
    free(s);
}
