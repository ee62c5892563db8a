#include "mesh/bulk/bulk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "mesh/bulk/bulk_internal.h"

uint64_t bulk_clock_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void bulk_wake(int descriptor)
{
    uint64_t one = 1;
    (void)!write(descriptor, &one, sizeof one);  // full: it is awake
}

// ---- opening and closing ----

static bool watch(int epoll, int fd, struct source *source)
{
    struct epoll_event e = {.events = EPOLLIN, .data.ptr = source};
    return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e) == 0;
}

static bool open_descriptors(struct bulk *b)
{
    b->rx_epoll = epoll_create1(EPOLL_CLOEXEC);
    b->tx_epoll = epoll_create1(EPOLL_CLOEXEC);
    b->rx_wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    b->tx_wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    b->ready = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return b->rx_epoll >= 0 && b->tx_epoll >= 0 && b->rx_wake >= 0 && b->tx_wake >= 0 && b->ready >= 0 &&
           watch(b->rx_epoll, b->rx_wake, &b->rx_wake_source) && watch(b->tx_epoll, b->tx_wake, &b->tx_wake_source);
}

enum core_err bulk_open(const struct bulk_options *options, struct bulk **out)
{
    struct bulk *b = calloc(1, sizeof *b);
    if (!b) return CORE_ERR_NO_MEMORY;
    b->options = *options;
    b->mesh = *options->mesh;
    if (!b->options.records_a_key) b->options.records_a_key = SEAL_RECORDS_MAX;
    b->rx_epoll = b->tx_epoll = b->rx_wake = b->tx_wake = b->ready = b->tcp = b->local = -1;
    b->rx_wake_source.kind = b->tx_wake_source.kind = SOURCE_WAKE;
    b->tcp_source.kind = SOURCE_TCP;
    b->unix_source.kind = SOURCE_UNIX;
    for (int i = 0; i < STRANGERS_MAX; i++) b->strangers[i] = (struct stranger){{SOURCE_STRANGER}, .fd = -1};
    for (int i = 0; i < GUESTS_MAX; i++) b->guests[i].fd = -1;
    check(pthread_mutex_init(&b->mutex, NULL) == 0);
    b->pool = buffer_pool_open(b->options.pool_bytes);
    bool ok = b->pool && open_descriptors(b);
    if (ok && !options->no_listener) bulk_listen(b);
    b->rx_runs = ok && pthread_create(&b->rx, NULL, bulk_receive_main, b) == 0;
    b->tx_runs = b->rx_runs && pthread_create(&b->tx, NULL, bulk_send_main, b) == 0;
    if (b->tx_runs) {
        *out = b;
        return CORE_ERR_OK;
    }
    bulk_close(b);
    return ok ? CORE_ERR_NO_MEMORY : CORE_ERR_IO;
}

static void close_if_open(int fd)
{
    if (fd >= 0) close(fd);
}

void bulk_close(struct bulk *b)
{
    if (!b) return;
    pthread_mutex_lock(&b->mutex);
    b->stopping = true;
    pthread_mutex_unlock(&b->mutex);
    if (b->rx_runs) bulk_wake(b->rx_wake);
    if (b->tx_runs) bulk_wake(b->tx_wake);
    if (b->rx_runs) pthread_join(b->rx, NULL);
    if (b->tx_runs) pthread_join(b->tx, NULL);
    cipher_crew_close(&b->rx_crew);
    cipher_crew_close(&b->tx_crew);
    struct bulk_event e;
    while (bulk_next(b, &e)) bulk_event_done(b, &e);
    check(!b->channels);  // each was dropped by its owner
    (void)bulk_maps_trim(b, true);
    for (int i = 0; i < STRANGERS_MAX; i++) close_if_open(b->strangers[i].fd);
    for (uint32_t i = 0; i < b->given_count; i++) close(b->given[i]);
    close_if_open(b->tcp);
    close_if_open(b->local);
    close_if_open(b->rx_epoll);
    close_if_open(b->tx_epoll);
    close_if_open(b->rx_wake);
    close_if_open(b->tx_wake);
    close_if_open(b->ready);
    buffer_pool_close(b->pool);
    pthread_mutex_destroy(&b->mutex);
    free(b);
}

int bulk_descriptor(const struct bulk *b)
{
    return b->ready;
}

uint16_t bulk_port(const struct bulk *b)
{
    return b->port;
}

const char *bulk_name(const struct bulk *b)
{
    return b->name;
}

uint64_t bulk_refused(const struct bulk *b)
{
    return atomic_load(&b->refused);
}

// ---- channels ----

void bulk_hold(struct bulk_channel *channel)
{
    atomic_fetch_add(&channel->holders, 1);
}

static void drop_items(struct item *item)
{
    while (item) {
        struct item *next = item->next;
        buffer_drop(item->buffer);
        free(item);
        item = next;
    }
}

void bulk_release(struct bulk_channel *channel)
{
    if (atomic_fetch_sub(&channel->holders, 1) != 1) return;
    drop_items(channel->first);
    drop_items(channel->item);
    bulk_lend_end(channel);
    bulk_returns_end(channel->returns);
    if (channel->reader.seal) sealed_reader_close(&channel->reader);
    if (channel->writer.seal) sealed_writer_close(&channel->writer);
    free(channel->packet);
    close_if_open(channel->fd);
    explicit_bzero(channel, sizeof *channel);
    free(channel);
}

static struct bulk_channel *channel_new(struct bulk *b, uint64_t tag, const struct seal_binding *binding,
                                        enum link_way way)
{
    struct bulk_channel *channel = calloc(1, sizeof *channel);
    if (!channel) return NULL;
    *channel = (struct bulk_channel){.source = {SOURCE_CHANNEL},
                                     .bulk = b,
                                     .tag = tag,
                                     .way = way,
                                     .cipher = binding->cipher,
                                     .ticket = binding->ticket,
                                     .fd = -1};
    atomic_init(&channel->holders, 1);  // the owner
    seal_derive(binding, &channel->keys);
    return channel;
}

static void channel_add(struct bulk *b, struct bulk_channel *channel)
{
    pthread_mutex_lock(&b->mutex);
    bulk_hold(channel);  // the list's
    channel->next = b->channels;
    b->channels = channel;
    pthread_mutex_unlock(&b->mutex);
}

struct bulk_channel *bulk_expect(struct bulk *b, uint64_t tag, const struct seal_binding *binding, enum link_way way)
{
    struct bulk_channel *channel = channel_new(b, tag, binding, way);
    if (channel) channel_add(b, channel);
    return channel;
}

struct bulk_channel *bulk_connect(struct bulk *b, uint64_t tag, const struct seal_binding *binding, enum link_way way,
                                  const char *host, uint16_t port, const char *name)
{
    struct bulk_channel *channel = channel_new(b, tag, binding, way);
    if (!channel) return NULL;
    channel->dialled = true;
    channel->step = STEP_CONNECTING;
    channel->port = port;
    snprintf(channel->host, sizeof channel->host, "%s", host);
    snprintf(channel->name, sizeof channel->name, "%s", name);
    channel_add(b, channel);
    bulk_wake(b->rx_wake);
    return channel;
}

struct bulk_channel *bulk_connect_over(struct bulk *b, uint64_t tag, const struct seal_binding *binding, int fd)
{
    struct bulk_channel *channel = channel_new(b, tag, binding, LINK_WAY_SEALED);
    if (!channel) {
        close(fd);
        return NULL;
    }
    channel->dialled = true;
    channel->step = STEP_CONNECTING;
    channel->fd = fd;
    channel_add(b, channel);
    bulk_wake(b->rx_wake);
    return channel;
}

void bulk_accept(struct bulk *b, int fd)
{
    pthread_mutex_lock(&b->mutex);
    const bool room = b->given_count < GIVEN_MAX;
    if (room) b->given[b->given_count++] = fd;
    pthread_mutex_unlock(&b->mutex);
    if (room)
        bulk_wake(b->rx_wake);
    else
        close(fd);
}

// The list's hold goes once the owner has dropped the channel and no thread has it. With the mutex.
static bool unlink_if_free(struct bulk_channel *channel)
{
    if (!channel->dropped || channel->rx_has || channel->tx_has) return false;
    for (struct bulk_channel **at = &channel->bulk->channels; *at; at = &(*at)->next) {
        if (*at != channel) continue;
        *at = channel->next;
        return true;
    }
    return false;
}

void bulk_drop(struct bulk_channel *channel)
{
    struct bulk *b = channel->bulk;
    pthread_mutex_lock(&b->mutex);
    channel->dropped = channel->ended = true;
    if (channel->fd >= 0) shutdown(channel->fd, SHUT_RDWR);
    bool gone = unlink_if_free(channel);
    pthread_mutex_unlock(&b->mutex);
    if (gone) {
        bulk_release(channel);
    } else {
        bulk_wake(b->rx_wake);
        bulk_wake(b->tx_wake);
    }
    bulk_release(channel);
}

void bulk_let_go(struct bulk_channel *channel, bool *has)
{
    struct bulk *b = channel->bulk;
    pthread_mutex_lock(&b->mutex);
    *has = false;
    bool gone = unlink_if_free(channel);
    pthread_mutex_unlock(&b->mutex);
    if (gone) bulk_release(channel);
}

// In order, but `first` ones before the others.
static void add_item(struct bulk_channel *channel, struct item *item)
{
    struct item **at = &channel->first;
    if (!item->first && channel->last) at = &channel->last->next;
    while (*at && (*at)->first) at = &(*at)->next;
    item->next = *at;
    *at = item;
    if (!item->next) channel->last = item;
}

// While the sending thread sleeps and the channel has nothing else to send, a small packet goes without it: that saves
// a wake-up. With the mutex. The rest of a sealed one that went in part is the channel's `item`.
static bool send_at_once(struct bulk_channel *channel, struct item *item)
{
    const bool free = channel->bulk->tx_sleeps && channel->tx_has && channel->writable && !channel->dropped &&
                      channel->step == STEP_OPEN && !channel->item && !channel->first;
    if (!free || item->bulk.size > BULK_INLINE_MAX) return false;
    if (channel->way == LINK_WAY_SEALED) {
        if (!bulk_line_is_free(channel)) return false;
        if (!bulk_send_sealed_now(channel, item)) channel->item = item;
        return !channel->item;
    }
    if (packet_send(channel, item)) return false;  // the thread will meet the same error
    atomic_fetch_add(&channel->taken, item->head_size + item->bulk.size);
    return true;
}

static enum core_err send_item(struct bulk_channel *channel, struct slice head, struct buffer *buffer,
                               struct slice bulk, bool first, bool behind)
{
    struct bulk *b = channel->bulk;
    struct item *item = malloc(sizeof *item + head.size);
    if (!item) return CORE_ERR_NO_MEMORY;
    *item = (struct item){.buffer = buffer, .bulk = bulk, .first = first, .behind = behind, .head_size = head.size};
    memcpy(item->head, head.data, head.size);
    pthread_mutex_lock(&b->mutex);
    const bool sent = send_at_once(channel, item), full = !sent && channel->items >= BULK_ITEMS_MAX;
    if (!full && !sent) {
        buffer_keep(buffer);
        if (channel->item != item) add_item(channel, item);
        channel->items++;
        if (behind) channel->behind += head.size + bulk.size;
    }
    const bool wake = !full && !sent && b->tx_sleeps && channel->writable;  // else room wakes it, or its opening
    pthread_mutex_unlock(&b->mutex);
    if (full || sent) free(item);
    if (wake) bulk_wake(b->tx_wake);
    return full ? CORE_ERR_WOULD_BLOCK : CORE_ERR_OK;
}

enum core_err bulk_send(struct bulk_channel *channel, struct slice head, struct buffer *buffer, struct slice bulk)
{
    return send_item(channel, head, buffer, bulk, false, false);
}

enum core_err bulk_send_first(struct bulk_channel *channel, struct slice head, struct buffer *buffer, struct slice bulk)
{
    return send_item(channel, head, buffer, bulk, true, false);
}

enum core_err bulk_send_behind(struct bulk_channel *channel, struct slice head, struct buffer *buffer,
                               struct slice bulk)
{
    return send_item(channel, head, buffer, bulk, false, true);
}

bool bulk_fits_behind(struct bulk_channel *channel, uint64_t bytes)
{
    pthread_mutex_lock(&channel->bulk->mutex);
    const bool fits = !channel->behind || channel->behind + bytes <= LINKS_BEHIND_BYTES;
    channel->owner_waits |= !fits;
    pthread_mutex_unlock(&channel->bulk->mutex);
    return fits;
}

static bool has_head(const struct item *item, struct slice head)
{
    return item && item->head_size == head.size && memcmp(item->head, head.data, head.size) == 0;
}

bool bulk_is_waiting(struct bulk_channel *channel, struct slice head)
{
    pthread_mutex_lock(&channel->bulk->mutex);
    bool found = has_head(channel->item, head);
    for (const struct item *item = channel->first; item && !found; item = item->next) found = has_head(item, head);
    pthread_mutex_unlock(&channel->bulk->mutex);
    return found;
}

void bulk_allow(struct bulk_channel *channel, uint64_t bytes)
{
    atomic_fetch_add(&channel->allowance, (int_fast64_t)bytes);
}

void bulk_disallow(struct bulk_channel *channel, uint64_t bytes)
{
    atomic_fetch_sub(&channel->allowance, (int_fast64_t)bytes);
}

bool bulk_allowed(void *context, size_t bytes)
{
    struct bulk_channel *channel = context;
    if (channel->bulk->options.has_strangers && bytes > WIRE_STRANGER_FRAME_MAX) return false;
    // As the sender counts: any credit that is left lets one more message go.
    return atomic_fetch_sub(&channel->allowance, (int_fast64_t)bytes) > 0;
}

uint64_t bulk_tag(const struct bulk_channel *channel)
{
    return channel->tag;
}

enum link_way bulk_way(const struct bulk_channel *channel)
{
    return channel->way;
}

uint32_t bulk_waiting(struct bulk_channel *channel, uint64_t *taken_bytes)
{
    *taken_bytes = atomic_load(&channel->taken);
    pthread_mutex_lock(&channel->bulk->mutex);
    uint32_t items = channel->items;
    pthread_mutex_unlock(&channel->bulk->mutex);
    return items;
}

// ---- events ----

enum link_reason bulk_reason(enum core_err err)
{
    switch (err) {
    case CORE_ERR_NOT_FOUND: return LINK_CLOSED;
    case CORE_ERR_LIMIT: return LINK_NO_CREDIT;
    case CORE_ERR_TOO_LARGE: return LINK_TOO_LARGE;
    case CORE_ERR_UNKNOWN_TYPE: return LINK_UNKNOWN_TYPE;
    case CORE_ERR_UNKNOWN_VERSION: return LINK_UNKNOWN_VERSION;
    case CORE_ERR_WRONG_MESH: return LINK_WRONG_MESH;
    case CORE_ERR_MALFORMED: return LINK_MALFORMED;
    default: return LINK_LANE;  // a record that doesn't open may be from a third party
    }
}

static void post(struct bulk *b, struct event_node *node)
{
    bool first = !b->first;
    if (b->last)
        b->last->next = node;
    else
        b->first = node;
    b->last = node;
    if (first) bulk_wake(b->ready);
}

bool bulk_post(struct bulk_channel *channel, enum bulk_event_kind kind, enum link_reason reason, struct slice head,
               struct buffer *buffer)
{
    struct event_node *node = malloc(sizeof *node + head.size);
    if (!node) return false;
    *node = (struct event_node){.event = {.kind = kind, .channel = channel, .reason = reason, .bulk = buffer}};
    if (head.size) memcpy(node->head, head.data, head.size);
    node->event.head = (struct slice){node->head, head.size};
    bulk_hold(channel);
    pthread_mutex_lock(&channel->bulk->mutex);
    post(channel->bulk, node);
    pthread_mutex_unlock(&channel->bulk->mutex);
    return true;
}

void bulk_end(struct bulk_channel *channel, enum link_reason reason)
{
    struct bulk *b = channel->bulk;
    pthread_mutex_lock(&b->mutex);
    bool say = !channel->ended;
    bool was_open = channel->step == STEP_OPEN;
    channel->ended = true;
    channel->step = STEP_OVER;
    if (channel->fd >= 0) shutdown(channel->fd, SHUT_RDWR);
    pthread_mutex_unlock(&b->mutex);
    // Without memory for the event, the link would wait for ever, so the only choice is to stop.
    if (say)
        check(bulk_post(channel, was_open ? BULK_EVENT_CLOSED : BULK_EVENT_FAILED, reason, (struct slice){0}, NULL));
}

bool bulk_next(struct bulk *b, struct bulk_event *out)
{
    pthread_mutex_lock(&b->mutex);
    struct event_node *node = b->first;
    if (!node) {
        uint64_t count;
        (void)!read(b->ready, &count, sizeof count);
    } else {
        *out = node->event;
    }
    pthread_mutex_unlock(&b->mutex);
    return node != NULL;
}

void bulk_event_done(struct bulk *b, struct bulk_event *event)
{
    pthread_mutex_lock(&b->mutex);
    struct event_node *node = b->first;
    b->first = node->next;
    if (!b->first) b->last = NULL;
    pthread_mutex_unlock(&b->mutex);
    check(node->event.channel == event->channel);
    buffer_drop(node->event.bulk);
    bulk_release(node->event.channel);
    free(node);
}
