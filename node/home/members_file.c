#include "node/home/members_file.h"

#include <stdlib.h>
#include <sys/param.h>

#include "node/clock.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"

// A file of n members is written at most every SAVE_MS + n * SAVE_EACH_MS, so that frequent changes in a large mesh
// don't keep the disk busy.
enum { SAVE_MS = 3000, SAVE_EACH_MS = 10, FILE_MAX = 64 << 20, DEATH_SIZE = CORE_ID_SIZE + 16 };

struct save_job {
    struct worker_job job;
    struct members_file *members;
    const struct home *home;
    size_t size, notices_size;  // the notices follow the members in `bytes`
    uint8_t *deaths;            // for each: id, u64 incarnation, u64 Unix ms
    size_t deaths_size;
    uint8_t bytes[];
};

static void save_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct save_job *j = (struct save_job *)job;
    const struct slice notices = {j->bytes + j->size, j->notices_size};
    job->err = notices.size || home_has(j->home, "forgotten") ? home_write(j->home, "forgotten", notices) : CORE_ERR_OK;
    if (!job->err) job->err = home_write(j->home, "members", (struct slice){j->bytes, j->size});
    if (!job->err) job->err = home_write(j->home, "deaths", (struct slice){j->deaths, j->deaths_size});
}

static void save_done(struct worker_job *job)
{
    struct members_file *m = ((struct save_job *)job)->members;
    m->saving = false;
    if (job->err && job->err != CORE_ERR_INTERRUPTED) runtime_disk_failed(m->rt, job->err, "members");
    if (job->err) m->changed = true;
    free(((struct save_job *)job)->deaths);
    free(job);
}

// ---- deaths ----

uint64_t members_file_dead_ms(const struct members_file *m, const struct gossip_member *member)
{
    if (member->other_release_ms) return m->rt->now_ms - MAX(member->other_release_ms, member->since_ms);
    const uint64_t seen_ms = m->rt->now_ms - member->since_ms, wall_ms = node_wall_ms();
    for (uint32_t i = 0; i < m->death_count; i++) {
        const struct member_death *d = &m->deaths[i];
        if (!id_equal(&d->id, &member->id) || d->incarnation != member->incarnation) continue;
        return wall_ms > d->wall_ms + seen_ms ? wall_ms - d->wall_ms : seen_ms;
    }
    return seen_ms;
}

static void write_deaths(const struct members_file *m, struct save_job *j)
{
    const struct gossip *g = peer_gossip(m->protocol->peer);
    const uint32_t count = gossip_member_count(g);
    const uint64_t wall_ms = node_wall_ms();
    uint32_t dead = 0;
    struct gossip_member member;
    for (uint32_t i = 0; i < count; i++) {
        gossip_member_at(g, i, &member);
        dead += member.state == GOSSIP_DEAD;
    }
    j->deaths = malloc((size_t)dead * DEATH_SIZE + 1);
    if (!j->deaths) return;
    struct writer w = writer_over(j->deaths, (size_t)dead * DEATH_SIZE);
    for (uint32_t i = 0; i < count; i++) {
        gossip_member_at(g, i, &member);
        if (member.state != GOSSIP_DEAD) continue;
        write_bytes(&w, member.id.bytes, CORE_ID_SIZE);
        write_u64(&w, member.incarnation);
        write_u64(&w, wall_ms - members_file_dead_ms(m, &member));
    }
    j->deaths_size = w.size;
}

static void restore_deaths(struct members_file *m)
{
    uint8_t *bytes;
    size_t size;
    if (home_read(&m->rt->home, "deaths", FILE_MAX, &bytes, &size)) return;
    m->deaths = calloc(size / DEATH_SIZE + 1, sizeof *m->deaths);
    struct reader r = reader_over(bytes, size);
    while (m->deaths && m->death_count < size / DEATH_SIZE) {
        struct member_death *d = &m->deaths[m->death_count++];
        read_bytes(&r, d->id.bytes, CORE_ID_SIZE);
        d->incarnation = read_u64(&r);
        d->wall_ms = read_u64(&r);
    }
    free(bytes);
}

// ---- members ----

static struct save_job *make_job(struct members_file *m)
{
    const struct gossip *g = peer_gossip(m->protocol->peer);
    uint32_t count = gossip_member_count(g);
    const struct slice notices = gossip_forgotten_save(g);
    size_t capacity = notices.size;
    uint8_t entry[GOSSIP_ENTRY_MAX];
    for (uint32_t i = 0; i < count; i++) capacity += 4 + gossip_entry_save(g, i, entry);
    struct save_job *j = malloc(sizeof *j + capacity);
    if (!j) return NULL;
    *j = (struct save_job){.job = {.name = "members", .priority = JOB_LOW, .run = save_run, .done = save_done},
                           .members = m,
                           .home = &m->rt->home};
    struct writer w = writer_over(j->bytes, capacity);
    for (uint32_t i = 0; i < count; i++) write_slice(&w, (struct slice){entry, gossip_entry_save(g, i, entry)});
    j->size = w.size;
    j->notices_size = notices.size;
    if (notices.size) write_bytes(&w, notices.data, notices.size);
    write_deaths(m, j);
    m->changed = false;
    return j;
}

static void save(struct members_file *m)
{
    struct save_job *j = make_job(m);
    if (!j) return;
    m->saving = true;
    m->saved_ms = m->rt->now_ms;
    worker_submit(&m->rt->io, &j->job);
}

void members_file_close(struct members_file *m)
{
    struct save_job *j = m->changed && m->protocol->peer && !m->rt->disk.full ? make_job(m) : NULL;
    if (j) {
        save_run(&j->job, NULL);  // if the file can't be written, only the latest changes are lost
        free(j->deaths);
        free(j);
    }
    free(m->deaths);
    m->deaths = NULL;
    m->death_count = 0;
}

void members_file_tick(struct members_file *m)
{
    const struct gossip *g = peer_gossip(m->protocol->peer);
    uint64_t incarnation = gossip_incarnation(g);
    if (incarnation != m->self->saved_incarnation) {
        uint8_t bytes[8];
        struct writer w = writer_over(bytes, sizeof bytes);
        write_u64(&w, incarnation);
        if (home_write(&m->rt->home, "incarnation", (struct slice){bytes, 8}) == CORE_ERR_OK) {
            m->self->saved_incarnation = incarnation;
            links_set_incarnation(m->network->links, incarnation);
        }
    }
    uint64_t wait_ms = SAVE_MS + (uint64_t)SAVE_EACH_MS * gossip_member_count(g);
    if (m->changed && !m->saving && !m->rt->disk.full && m->rt->now_ms >= m->saved_ms + wait_ms) save(m);
}

bool members_file_flush(struct members_file *m, bool *begun)
{
    if (!*begun && !m->saving) {
        *begun = true;
        if (m->changed && !m->rt->disk.full) save(m);
    }
    return *begun && !m->saving;
}

void members_file_restore(struct members_file *m)
{
    uint8_t *bytes;
    size_t size;
    restore_deaths(m);
    if (home_read(&m->rt->home, "forgotten", FILE_MAX, &bytes, &size) == CORE_ERR_OK) {
        peer_restore_forgotten(m->protocol->peer, (struct slice){bytes, size});
        free(bytes);
    }
    if (home_read(&m->rt->home, "members", FILE_MAX, &bytes, &size)) return;
    struct reader r = reader_over(bytes, size);
    uint32_t refused = 0;
    while (!r.failed && r.at < r.size) {
        struct slice entry = read_slice(&r, GOSSIP_ENTRY_MAX);
        if (!r.failed && peer_restore_member(m->protocol->peer, entry, m->rt->now_ms)) refused++;
    }
    if (refused) event_emit(&m->rt->events, "problem.members", EV_U64("refused", refused));
    free(bytes);
}

bool members_can_shut_out(const struct members_file *m, const struct core_id *member, const struct core_id *by,
                          uint32_t *most)
{
    const struct revocations *revoked = &m->self->revoked;
    const bool sponsor = by && !charter_is_founder(&m->self->charter, by);
    *most = sponsor ? REVOCATIONS_BY_SPONSORS_MAX : REVOCATIONS_MAX;
    if (revoked->count < *most || revocations_has(revoked, member)) return true;
    runtime_refused(m->rt, *most, "members that are shut out",
                    sponsor ? "a founder or the council can shut out more" : "found a new mesh with `mycel init`");
    return false;
}

void members_shut_out(const struct members_file *m, const struct core_id *member, const struct core_id *by)
{
    struct revocations *revoked = &m->self->revoked;
    uint32_t most;
    if (!members_can_shut_out(m, member, by, &most)) return;
    if (revocations_add(revoked, member)) return;  // it is excluded already
    event_emit(&m->rt->events, "node.revoked", EV_ID("peer", member));
    const struct slice all = {(const uint8_t *)revoked->keys, revoked->count * sizeof *revoked->keys};
    const enum core_err err = home_write(&m->rt->home, "revocations", all);
    if (err) runtime_disk_failed(m->rt, err, "revocations");
    links_ban(m->network->links, member, 0);
    peer_recheck(m->protocol->peer, m->rt->now_ms, &m->protocol->out);
    protocol_perform(m->protocol);
}
