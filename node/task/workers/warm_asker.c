// The verb worker_open: a program of this machine asks a member for a warm worker, and gives a socket for its channel.
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/tasks.h"

struct order {
    struct message message;
    uint8_t program[TASK_PROGRAM_MAX], folders[INPUTS_SENT_MAX * CORE_HASH_SIZE];
};

static bool read_program(const json_t *words, struct order *o)
{
    size_t size = 0;
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (!word || strlen(word) >= sizeof o->program - size) return false;
        memcpy(o->program + size, word, strlen(word) + 1);
        size += strlen(word) + 1;
    }
    o->message.bulk = (struct slice){o->program, size};
    return size && o->program[0];
}

static bool read_folders(const json_t *hashes, struct order *o)
{
    const size_t count = json_array_size(hashes);
    for (size_t i = 0; i < count; i++) {
        const char *hash = json_string_value(json_array_get(hashes, i));
        if (i == INPUTS_SENT_MAX || !hash || !hex_decode(o->folders + i * CORE_HASH_SIZE, CORE_HASH_SIZE, hash))
            return false;
    }
    o->message.worker_open.folders = (struct slice){o->folders, count * CORE_HASH_SIZE};
    return true;
}

// Returns what is wrong; NULL: nothing.
static const char *read_order(const struct session *s, struct order *o)
{
    struct message_worker_open *open = &o->message.worker_open;
    const char *connection = session_text(s, "connection");
    const double memory = session_number(s, "memory", 0);
    o->message = (struct message){.type = MESSAGE_WORKER_OPEN};
    open->cpus = session_count(s, "cpus", 0);
    open->memory = memory >= 0x1p63 ? INT64_MAX : memory > 0 ? (uint64_t)memory : 0;
    open->gpu = session_flag(s, "gpu");
    open->seconds = session_count(s, "seconds", 3600);
    open->idle_s = session_count(s, "idle_s", WARM_IDLE_S);
    if (!connection || !hex_decode(open->connection.bytes, CORE_HASH_SIZE, connection))
        return "invalid connection: expected 64 hex digits";
    if (!read_program(json_object_get(s->request, "program"), o))
        return "invalid program: expected a list of words, 8192 bytes at most";
    if (!read_folders(json_object_get(s->request, "stored"), o)) return "invalid stored: expected up to 64 hashes";
    if (open->cpus > TASK_CPUS_MAX) return "cpus must be 1 to 4096";
    return !open->seconds || open->seconds > TASK_SECONDS_MAX ? "seconds must be 1 to 30 days" : NULL;
}

static bool is_stream_socket(int fd)
{
    int type;
    socklen_t size = sizeof type;
    return getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) == 0 && type == SOCK_STREAM &&
           fcntl(fd, F_SETFL, O_NONBLOCK) == 0;
}

void verb_worker_open(struct tasks *all, struct session *s)
{
    struct order o;
    struct core_id member;
    const char *wrong = read_order(s, &o), *who = session_text(s, "member");
    if (!wrong && !who) wrong = "name a member";
    if (!wrong && (!s->has_file || !is_stream_socket(s->file))) wrong = "send one end of a stream socket along";
    if (wrong) {
        session_fail(s, CORE_ERR_USAGE, "see docs/reference/json.md", "%s", wrong);
        return;
    }
    if (!member_resolve(all->protocol->peer, s, who, &member)) return;
    const struct warm_role *role = warm_role_of(all, o.message.bulk);
    if (!all->warm.numbers) random_bytes(&all->warm.numbers, sizeof all->warm.numbers);
    o.message.worker_open.number = ++all->warm.numbers;
    struct warm_channel *c = warm_channel_add(all, &member, all->warm.numbers, true, role);
    if (!c) {
        session_fail(s, CORE_ERR_LIMIT, "run fewer Python programs at a time", "this peer has too many warm workers");
        return;
    }
    c->content = o.message.worker_open.connection;
    if (role->asker_opened) role->asker_opened(c, s);
    const int file = session_take_file(s);
    if (role->window) (void)setsockopt(file, SOL_SOCKET, SO_SNDBUF, &(int){(int)role->window}, sizeof(int));
    if (warm_stream_attach(&c->stream, file, file) && (c->order = warm_letter_new(&o.message)))
        warm_asker_dial(c);
    else
        warm_channel_end(c, WARM_LOST, 0, "this peer is out of memory");
    session_end(s, 0, NULL);
}

void warm_asker_dial(struct warm_channel *c)
{
    struct tasks *all = c->all;
    const bool own = id_equal(&c->peer, &all->self->key.id);
    if (!own && !send_queue_may_link(all->network, &c->peer)) {
        warm_channel_end(c, WARM_REFUSED, 0, "wasn't asked, since this peer has too many links");
    } else if (own || send_queue_reach(all->network, &c->peer)) {
        if (!warm_send(all, &c->peer, &c->order->message))
            warm_channel_end(c, WARM_LOST, 0, "the link's queue is full");
        else
            c->phase = CHANNEL_WAITING;
    } else if (all->rt->now_ms >= c->since_ms + SEND_QUEUE_REACH_MS) {
        warm_channel_end(c, WARM_LOST, 0, "can't be reached (mycel doctor)");
    }
}
