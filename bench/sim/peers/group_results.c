#include "bench/sim/peers/group_results.h"

#include <string.h>

#include "runs/group/value.h"

// Of a checked sum the result may be false here already, which nobody would send.
void group_result_send(struct node *n, const struct group_work *work, const struct group_told *told)
{
    struct world *w = n->world;
    struct group_head head = {.call = work->call,
                              .set = work->set,
                              .counted = work->counted,
                              .bits_one = 32,
                              .bits_all = 32,
                              .bytes = told->bytes,
                              .hash = told->hash};
    uint8_t proof[GROUP_HEAD_LIMIT];
    struct writer writer = writer_over(proof, sizeof proof);
    const uint32_t to = (uint32_t)sim_chance(&w->sim, w->options.nodes);
    const bool sends = w->options.faults && !w->calm && !(work->call.flags & GROUP_CHECKED);
    if (!sends || to == n->index || sim_chance(&w->sim, 4) != 0) return;
    memcpy(head.programs, work->programs, sizeof head.programs);
    memcpy(head.part, work->bytes, sizeof head.part);
    group_head_write(&writer, &head);
    struct message m = {.type = MESSAGE_DATA};
    m.data = (struct message_data){
        .run = work->run, .round = work->round, .kind = BLOB_RESULT, .proof = {proof, writer.size}};
    outbox_send(&w->out, &w->nodes[to].key.id, &m);
}

void group_result_stored(struct node *n, const struct blob_key *key)
{
    struct world *w = n->world;
    if (key->kind != BLOB_RESULT || !w->options.faults || w->calm || sim_chance(&w->sim, 4) != 0) return;
    disk_damage(&n->disk, key);
}

void group_result_check(struct node *n, const struct group_work *work, struct group_told *told)
{
    const struct blob_key key = {.run = n->world->run, .round = work->round, .kind = BLOB_RESULT};
    const struct blob *b = disk_get(&n->disk, &key);  // real peers hold it from the request on
    told->what = GROUP_TOLD_CHECKED;
    if (b) told->hash = hash_bytes(b->data, b->size);
}
