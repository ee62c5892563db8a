// A peer without links that lends warm workers to itself. Tests play its programs and workers at the sockets' ends.
#ifndef TESTS_UNIT_NODE_TASK_WARM_RIG_H
#define TESTS_UNIT_NODE_TASK_WARM_RIG_H

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/borrowers.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_store.h"
#include "node/task/tasks.h"
#include "test_folder.h"
#include "unit_test.h"

static struct tasks all;
static struct runtime runtime;
static struct self self;
static struct node_options options;
static struct protocol protocol;
static struct shared_store store;

static inline void rig_start_tasks(void)
{
    static struct control_server control = {.pools[SESSION_PROGRAMS].most = CONTROL_PROGRAMS_MAX};
    static struct work_parts parts = {.self = &self, .protocol = &protocol};
    static struct borrowers borrowers = {.parts = &parts};
    static struct network network;
    all = (struct tasks){.rt = &runtime,
                         .self = &self,
                         .control = &control,
                         .borrowers = &borrowers,
                         .protocol = &protocol,
                         .network = &network,
                         .store = &store};
}

static inline void rig_stop_tasks(void)
{
    all.stopping = true;
    warm_stop(&all);
    inbox_take(&runtime.inbox);
    warm_close(&all);
}

static inline int rig_open(void **state)
{
    static const struct job_kind *const kinds[] = {&task_kind};
    signal(SIGPIPE, SIG_IGN);
    options = (struct node_options){.lend_percent = 100, .lends_tasks = true};
    self.key = sign_key_from_seed((const uint8_t[CORE_SEED_SIZE]){1});
    self.options = &options;
    runtime = (struct runtime){.now_ms = 1000};
    snprintf(runtime.home.path, sizeof runtime.home.path, "/tmp/mycel-warm-XXXXXX");
    if (!mkdtemp(runtime.home.path) || inbox_open(&runtime.inbox)) return 1;
    snprintf(store.path, sizeof store.path, "%s", runtime.home.path);
    rig_start_tasks();
    const struct peer_options peer = {.gossip = {.key = self.key,
                                                 .seed = 1,
                                                 .incarnation = 1,
                                                 .members_max = 16,
                                                 .cast_count = 1024,
                                                 .cast_bytes = 1 << 20,
                                                 .name = {(const uint8_t *)"p", 1}},
                                      .kinds = kinds,
                                      .kind_count = 1,
                                      .runs_max = 2,
                                      .jobs_max = 2};
    return peer_open(&protocol.peer, &peer, runtime.now_ms) != CORE_ERR_OK;
}

static inline int rig_close(void **state)
{
    rig_stop_tasks();
    inbox_close(&runtime.inbox);
    peer_close(protocol.peer);
    return test_folder_remove(runtime.home.path);
}

// Enough turns of the loop for a frame to pass both ends of a channel.
static inline void rig_turn(void)
{
    for (int i = 0; i < 3; i++) {
        warm_tick(&all);
        if (all.warm.ready) warm_ready(&all);
    }
    warm_tick(&all);
}

// Adds one end of a channel, WAITING. `outside` gets the other end of its socket.
static inline struct warm_channel *rig_channel(uint64_t number, bool asks, const struct warm_role *role, int *outside)
{
    int ends[2];
    struct warm_channel *c = warm_channel_add(&all, &self.key.id, number, asks, role);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    assert_true(c && warm_stream_attach(&c->stream, ends[0], ends[0]));
    c->phase = CHANNEL_WAITING;
    *outside = ends[1];
    return c;
}

// Takes the next frame, which has arrived, and returns its bytes.
static inline struct reader rig_read(int fd, enum warm_frame_kind kind)
{
    static uint8_t bytes[WARM_FRAME_MAX];
    assert_int_equal(read(fd, bytes, WARM_HEAD), WARM_HEAD);
    struct reader head = reader_over(bytes, WARM_HEAD);
    const uint32_t size = read_u32(&head);
    assert_int_equal(read_u8(&head), kind);
    assert_int_equal(read(fd, bytes, size), size);
    return reader_over(bytes, size);
}

static inline void rig_expect_notice(int program, enum warm_state state)
{
    assert_int_equal(rig_read(program, WARM_NOTICE).data[0], state);
}

static inline void rig_expect_nothing(int fd)
{
    assert_int_equal(read(fd, &(char){0}, 1), -1);
}

#endif
