#include "mesh/identity/admission.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "mesh/links_internal.h"

static const char proof_domain[] = "mycel admit proof v1";
static const char domain[] = "mycel admit v1";
static const char refused_text[] = "connection refused: no peer listens there";

enum {
    SIGNED_MAX = 4 * 32 + CHARTER_NAME_MAX,
    PROBE_MS = 300,
    SILENT_MS = 4000,  // without a connection, or an answer of the resolver
    TRIES_MAX = ADDRESS_LONG_LIST_MAX * RESOLVER_ADDRESSES,
    LOOK_MS = 50,
    PAUSED_MS = 1000,  // without a look: this process did not run
    PASS_MS = 500,     // a connection without CURVE: it isn't the sponsor's
    GRACE_MS = 2000,
};

// ---- what both sides compute ----

// Proof of the secret for this joiner and this sponsor: useless to anyone else who reads it.
static struct core_hash proof_of(const uint8_t secret[INVITATION_SECRET_SIZE], const struct core_hash *mesh,
                                 const struct core_id *joiner, const struct core_id *sponsor)
{
    struct hash_state s;
    hash_begin(&s);
    hash_add(&s, proof_domain, sizeof proof_domain);
    hash_add(&s, secret, INVITATION_SECRET_SIZE);
    hash_add(&s, mesh->bytes, sizeof mesh->bytes);
    hash_add(&s, joiner->bytes, sizeof joiner->bytes);
    hash_add(&s, sponsor->bytes, sizeof sponsor->bytes);
    return hash_end(&s);
}

static size_t signed_bytes(const struct message_admit *a, uint8_t out[SIGNED_MAX])
{
    struct writer w = writer_over(out, SIGNED_MAX);
    write_bytes(&w, a->mesh.bytes, CORE_HASH_SIZE);
    write_bytes(&w, a->token_id.bytes, CORE_HASH_SIZE);
    write_bytes(&w, a->secret.bytes, CORE_HASH_SIZE);
    write_bytes(&w, a->joiner.bytes, CORE_ID_SIZE);
    write_bytes(&w, a->name.data, a->name.size);
    check(!w.overflowed);
    return w.size;
}

void admission_request(const struct invitation *token, const struct core_key *key, const char *name,
                       struct message *out)
{
    check(charter_name_valid(name));
    *out = (struct message){.type = MESSAGE_ADMIT};
    out->admit = (struct message_admit){.mesh = token->mesh,
                                        .token_id = invitation_id(token->secret),
                                        .secret = proof_of(token->secret, &token->mesh, &key->id, &token->sponsor),
                                        .joiner = key->id,
                                        .name = {(const uint8_t *)name, strlen(name)}};
    uint8_t bytes[SIGNED_MAX];
    size_t size = signed_bytes(&out->admit, bytes);
    out->admit.signature = sign_make(key, domain, bytes, size);
}

// ---- the sponsor ----

static bool take_name(struct slice name, char out[CHARTER_NAME_MAX + 1])
{
    if (name.size == 0 || name.size > CHARTER_NAME_MAX) return false;
    memcpy(out, name.data, name.size);
    out[name.size] = '\0';
    return strlen(out) == name.size && charter_name_valid(out);
}

// Checks the joiner and its request, without the ledger.
static enum core_err check_request(const struct admission_sponsor *sponsor, const struct message_admit *a,
                                   const uint8_t curve[32], char name[CHARTER_NAME_MAX + 1])
{
    uint8_t own[IDENTITY_CURVE_SIZE], bytes[SIGNED_MAX];
    if (!hash_equal(&a->mesh, &sponsor->charter->id)) return CORE_ERR_WRONG_MESH;
    if (!take_name(a->name, name)) return CORE_ERR_MALFORMED;
    if (identity_curve_public(&a->joiner, own) || memcmp(own, curve, sizeof own) != 0) return CORE_ERR_VERIFY_FAILED;
    size_t size = signed_bytes(a, bytes);
    if (!sign_valid(&a->joiner, domain, bytes, size, &a->signature)) return CORE_ERR_BAD_SIGNATURE;
    if (sponsor->revoked && revocations_has(sponsor->revoked, &a->joiner)) return CORE_ERR_REVOKED;
    return CORE_ERR_OK;
}

static enum core_err check_token(struct admission_sponsor *sponsor, const struct message_admit *a, uint32_t *roles)
{
    const struct invitation_entry *e = invitations_find(sponsor->ledger, &a->token_id);
    if (!e) return CORE_ERR_REFUSED;
    struct core_hash proof = proof_of(e->secret, &a->mesh, &a->joiner, &sponsor->key->id);
    if (sodium_memcmp(proof.bytes, a->secret.bytes, sizeof proof.bytes) != 0) return CORE_ERR_VERIFY_FAILED;
    *roles = e->roles;
    return CORE_ERR_OK;
}

static const char *why_of(enum core_err err)
{
    switch (err) {
    case CORE_ERR_WRONG_MESH: return "the token is for another mesh than this sponsor's";
    case CORE_ERR_MALFORMED: return "invalid name: expected at most 63 letters, digits and ._-";
    case CORE_ERR_VERIFY_FAILED: return "the key or the secret doesn't match the request";
    case CORE_ERR_BAD_SIGNATURE: return "the request has an invalid signature";
    case CORE_ERR_EXPIRED: return "the token expired: ask for a new one";
    case CORE_ERR_USED_UP: return "the token was used up: ask for a new one";
    case CORE_ERR_REVOKED: return "the token or the key was revoked";
    default: return "unknown token: this sponsor didn't issue it";
    }
}

static enum core_err decide(struct admission_sponsor *sponsor, const struct message_admit *a, const uint8_t curve[32],
                            uint64_t now_s, struct admission_answer *out, size_t *size)
{
    struct certificate c = {.mesh = sponsor->charter->id, .key = a->joiner, .issued_s = now_s};
    enum core_err err = check_request(sponsor, a, curve, c.name);
    if (!err) err = check_token(sponsor, a, &c.roles);
    if (!err && revocations_took_role(sponsor->revoked, &sponsor->key->id)) err = CORE_ERR_REVOKED;
    if (err) return err;
    if (sponsor->certificate_ttl_s) c.expires_s = now_s + sponsor->certificate_ttl_s;
    // Issued before the use is spent: a sponsor that may not issue spends none.
    err = certificate_issue(sponsor->charter, sponsor->key, sponsor->certificate, &c, out->certificate, size);
    if (!err) err = invitations_use(sponsor->ledger, &a->token_id, &a->joiner, now_s);
    out->issued = c;
    out->issued.issuer = sponsor->key->id;
    return err;
}

void admission_decide(struct admission_sponsor *sponsor, const struct message *admit, const uint8_t curve[32],
                      uint64_t now_s, struct admission_answer *out)
{
    check(admit->type == MESSAGE_ADMIT);
    *out = (struct admission_answer){0};
    size_t size = 0;
    out->err = decide(sponsor, &admit->admit, curve, now_s, out, &size);
    out->message.trace = admit->trace;
    if (out->err) {
        snprintf(out->why, sizeof out->why, "%s", why_of(out->err));
        out->message.type = MESSAGE_REFUSED;
        out->message.refused.error = out->err;
        out->message.refused.why = (struct slice){(const uint8_t *)out->why, strlen(out->why)};
        return;
    }
    out->message.type = MESSAGE_ADMITTED;
    out->message.admitted.charter = (struct slice){out->charter, charter_encode(sponsor->charter, out->charter)};
    out->message.admitted.certificate = (struct slice){out->certificate, size};
    out->message.admitted.sponsor_certificate = sponsor->certificate;
}

// ---- the joiner ----

struct join {
    struct relay *relay;  // opened for the first member that may forward the request
    const struct admission_order *order;
    struct admission_result *out;
    struct socket_options sockets;
    struct resolver *resolver;
    void *context;
};

static bool keep(uint8_t *out, size_t capacity, size_t *size, struct slice from)
{
    if (from.size == 0 || from.size > capacity) return false;
    memcpy(out, from.data, from.size);
    *size = from.size;
    return true;
}

// Everything that ADMITTED brings, against the token and our own key.
static enum core_err take_admitted(struct join *j, const struct message_admitted *a)
{
    struct admission_result *out = j->out;
    struct charter charter;
    struct certificate own, sponsor;
    if (!keep(out->charter, sizeof out->charter, &out->charter_size, a->charter) ||
        !keep(out->certificate, sizeof out->certificate, &out->certificate_size, a->certificate) ||
        !keep(out->sponsor_certificate, sizeof out->sponsor_certificate, &out->sponsor_certificate_size,
              a->sponsor_certificate))
        return CORE_ERR_MALFORMED;
    enum core_err err = charter_decode(a->charter, &charter);
    if (err) return err;
    if (!hash_equal(&charter.id, &j->order->token->mesh)) return CORE_ERR_WRONG_MESH;
    uint64_t now_s = links_clock_s();
    err = certificate_verify(a->sponsor_certificate, &charter, NULL, now_s, &sponsor);
    if (!err) err = certificate_verify(a->certificate, &charter, NULL, now_s, &own);
    if (err) return err;
    bool fits = id_equal(&sponsor.key, &j->order->token->sponsor) && id_equal(&own.key, &j->order->key->id) &&
                id_equal(&own.issuer, &j->order->token->sponsor) && strcmp(own.name, j->order->name) == 0;
    return fits ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
}

static void printable(struct slice from, char *out, size_t size)
{
    size_t count = from.size < size ? from.size : size - 1;
    for (size_t i = 0; i < count; i++) out[i] = from.data[i] >= 0x20 && from.data[i] < 0x7f ? (char)from.data[i] : '?';
    out[count] = '\0';
}

// The sponsor's answer. `final`: no other address will answer differently.
static enum core_err take_answer(struct join *j, struct socket_message *raw, bool *final)
{
    struct message m;
    *final = true;
    const struct slice head = raw->count == 1 ? socket_part(raw, 0) : (struct slice){0};
    enum core_err err = wire_decode(&head, 1, &j->order->token->mesh, &m);
    if (err == CORE_ERR_UNKNOWN_VERSION) {
        snprintf(j->out->why, sizeof j->out->why, "the sponsor runs %s release of mycel",
                 wire_is_newer(head) ? "a newer" : "an older");
        return err;
    }
    if (!err && j->order->stewards && m.type != MESSAGE_REFUSED) return j->order->read(j->order->context, &m);
    if (!err && m.type == MESSAGE_RELAY_CALL) {  // the answer follows
        j->out->passed_by = m.relay_call.from;
        j->out->passed_address.port = m.relay_call.port <= UINT16_MAX ? (uint16_t)m.relay_call.port : 0;
        *final = false;
        return CORE_ERR_WOULD_BLOCK;
    }
    if (!err && m.type == MESSAGE_REFUSED) {
        enum core_err said =
            m.refused.error > 0 && m.refused.error < CORE_ERR_COUNT ? (enum core_err)m.refused.error : CORE_ERR_REFUSED;
        printable(m.refused.why, j->out->why, sizeof j->out->why);
        j->out->refusal = said;
        return said;
    }
    if (!err && m.type != MESSAGE_ADMITTED) err = CORE_ERR_MALFORMED;
    if (!err) err = take_admitted(j, &m.admitted);
    if (err) snprintf(j->out->why, sizeof j->out->why, "invalid answer from the sponsor: %s", core_error_text(err));
    return err ? CORE_ERR_VERIFY_FAILED : CORE_ERR_OK;
}

// libzmq doesn't say why a connection failed: one plain attempt of our own does.
static const char *probe(const struct address *a)
{
    char port[8];
    snprintf(port, sizeof port, "%u", a->port);
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found;
    if (getaddrinfo(a->host, port, &hints, &found) != 0) return "the connection failed";
    int number = 0;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (connect(fd, found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS)) number = errno;
    if (fd >= 0 && number == 0) {
        struct pollfd p = {.fd = fd, .events = POLLOUT};
        socklen_t size = sizeof number;
        if (poll(&p, 1, PROBE_MS) <= 0 || getsockopt(fd, SOL_SOCKET, SO_ERROR, &number, &size) != 0) number = ETIMEDOUT;
    }
    if (fd >= 0) close(fd);
    freeaddrinfo(found);
    switch (number) {
    case ECONNREFUSED: return refused_text;
    case EHOSTUNREACH:
    case ENETUNREACH: return "no route to host";
    case ETIMEDOUT: return "connection timed out: a firewall, or the machine is down";
    default: return "the connection failed";
    }
}

// One literal address of the sponsor's.
struct attempt {
    struct address at;
    uint32_t address_index;  // which of the token's addresses it stands for
    void *socket, *monitor;
    uint64_t begun_ms;
    bool connected, secured, over, reported;
    bool shown;   // another attempt has already sent the pass to this member
    bool passed;  // .. which is this one
    struct address by;
    const char *ended;  // the sentence, once the connection is over
    enum core_err err;
};

// One of the token's addresses: a literal, or a name that is looked up and stands for several.
struct token_address {
    bool known;
    uint32_t open;  // attempts that are not over
    enum core_err err;
    const char *sentence;  // of the attempt that came farthest
    bool connected;
};

struct token_addresses {
    struct token_address items[ADDRESS_LONG_LIST_MAX];
    struct attempt attempts[TRIES_MAX];
    uint32_t count, over, found, begun;  // leads, those that are over, attempts, those that began
    uint64_t since_ms, looked_ms;
};

static void read_monitor(struct attempt *t)
{
    struct socket_event e;
    while (socket_monitor_next(t->monitor, &e)) {
        if (busy_is_answer(&e)) e.event = ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
        switch (e.event) {
        case ZMQ_EVENT_CONNECTED: t->connected = true; break;
        case ZMQ_EVENT_HANDSHAKE_SUCCEEDED: t->secured = true; break;
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH: t->ended = "rate limited: too many tries, wait a minute"; break;
        case ZMQ_EVENT_CLOSED:
            if (!t->connected && !t->ended) t->ended = probe(&t->at);
            break;
        case ZMQ_EVENT_DISCONNECTED:
            if (t->ended) break;
            t->ended = t->secured ? "it closed the connection without an answer"
                                  : "the handshake failed: another key answers there, or it isn't a mycel peer";
            break;
        default: break;
        }
    }
}

static const char *silence(const struct attempt *t)
{
    if (!t->connected) return "connection timed out: a firewall, or the machine is down";
    return t->secured ? "the request timed out" : "the handshake timed out";
}

static bool send_request(struct join *j, void *socket)
{
    uint8_t head[WIRE_HEADER_MAX + 2048];
    size_t size;
    struct message m;
    admission_request(j->order->token, j->order->key, j->order->name, &m);
    if (wire_encode(&m, &j->order->token->mesh, head, sizeof head, &size)) return false;
    return zmq_send(socket, head, size, ZMQ_DONTWAIT) >= 0;
}

// Checks an attempt's progress; true once it has ended.
static bool attempt_over(struct join *j, struct attempt *t, uint64_t now_ms, bool *final)
{
    struct socket_message raw;
    read_monitor(t);
    uint64_t limit_ms = (uint64_t)j->order->timeout_ms;
    if (!t->connected && limit_ms > SILENT_MS) limit_ms = SILENT_MS;
    t->over = true;
    // The limit also holds for a steward that never stops sending.
    const bool is_late = j->order->stewards && now_ms >= t->begun_ms + limit_ms;
    if (!is_late && socket_receive(t->socket, &raw)) {
        t->err = take_answer(j, &raw, final);
        if (j->order->stewards) *final = !t->err;  // a steward may lie, so only a right answer is the last
        t->over = t->err != CORE_ERR_WOULD_BLOCK;
        socket_message_close(&raw);
    } else if (t->ended) {
        t->err = CORE_ERR_UNREACHABLE;
    } else if (now_ms >= t->begun_ms + limit_ms) {
        t->ended = silence(t);
        t->err = CORE_ERR_TIMED_OUT;
    } else {
        t->over = false;
    }
    return t->over;
}

static void attempt_begin(struct join *j, struct attempt *t, uint32_t index, uint64_t now_ms)
{
    char name[32];
    snprintf(name, sizeof name, "join-%u", index);
    t->begun_ms = now_ms;
    uint8_t server[IDENTITY_CURVE_SIZE];
    const struct core_id *stewards = j->order->stewards;
    t->err = identity_curve_public(stewards ? &stewards[t->address_index] : &j->order->token->sponsor, server);
    if (!t->err) t->err = socket_dial(j->context, &j->sockets, &t->at, server, name, &t->socket, &t->monitor);
    if (!t->err && !send_request(j, t->socket)) t->err = CORE_ERR_IO;
    t->over = t->err != CORE_ERR_OK;
}

// Somebody answers, and not as the sponsor: perhaps he passes newcomers on to it, at this very port.
static void try_pass(struct join *j, struct token_addresses *l, uint32_t index)
{
    const struct relay_options options = {.connect_ms = SILENT_MS};
    struct attempt *t = &l->attempts[index];
    if (j->order->stewards) return;  // a public mesh has no relays
    if (t->shown || t->passed || t->secured || !t->connected || address_is_private(&t->at) || l->found == TRIES_MAX)
        return;
    t->shown = true;
    if (!j->relay && relay_open(&options, &j->relay)) return;
    struct relay_way way = {.host = t->at.host, .port = t->at.port, .how = RELAY_CARRY};
    struct attempt pass = {.at = {.host = "127.0.0.1"}, .address_index = t->address_index, .passed = true, .by = t->at};
    way.ticket = invitation_pass(j->order->token->secret);
    randombytes_buf(&way.key, sizeof way.key);
    if (relay_reach(j->relay, &way, &pass.at.port)) return;
    l->items[t->address_index].open++;
    l->attempts[l->found++] = pass;
}

static void lead_end(const struct join *j, struct token_addresses *l, uint32_t index, enum core_err err,
                     const char *sentence)
{
    const struct address *at = &j->order->token->addresses.items[index];
    char text[ADDRESS_TEXT_MAX];
    address_format(at, text);
    l->items[index].err = err;
    l->over++;
    if (j->order->report) j->order->report(j->order->context, text, err, err ? sentence : "admitted");
    if (!err) j->out->address = *at;
}

static void attempt_end(const struct join *j, struct token_addresses *l, struct attempt *t, bool final)
{
    struct token_address *lead = &l->items[t->address_index];
    const char *sentence = final ? j->out->why : t->ended ? t->ended : core_error_text(t->err);
    const enum admission_contact contact = t->connected && !t->passed ? ADMISSION_CONNECTED
                                           : t->ended == refused_text ? ADMISSION_REFUSED
                                                                      : ADMISSION_SILENT;
    if (contact > j->out->contact[t->address_index]) j->out->contact[t->address_index] = contact;
    check(lead->open > 0);
    lead->open--;
    t->reported = true;
    socket_close(t->socket, t->monitor);
    t->socket = t->monitor = NULL;
    if (final || !lead->sentence || (t->connected && !lead->connected)) {
        lead->sentence = sentence;
        lead->connected = t->connected;
        lead->err = t->err;
    }
    if (final && !t->err && t->passed && j->out->passed_address.port) {
        const uint16_t port = j->out->passed_address.port;
        j->out->passed_address = t->by;
        j->out->passed_address.port = port;
    }
    if (final || lead->open == 0) lead_end(j, l, t->address_index, lead->err, lead->sentence);
}

// Asks for the addresses that are not known yet; a literal is at once.
static void leads_follow(struct join *j, struct token_addresses *l, uint64_t now_ms)
{
    for (uint32_t i = 0; i < l->count; i++) {
        struct token_address *lead = &l->items[i];
        struct address_list found;
        if (lead->known) continue;
        enum core_err err = resolver_ask(j->resolver, &j->order->token->addresses.items[i], now_ms, &found);
        if (err == CORE_ERR_WOULD_BLOCK && now_ms < l->since_ms + SILENT_MS) continue;
        lead->known = true;
        if (err) {
            const bool unknown = err == CORE_ERR_NOT_FOUND;
            lead_end(j, l, i, CORE_ERR_UNREACHABLE, link_reason_text(unknown ? LINK_UNKNOWN_NAME : LINK_NO_RESOLVER));
            continue;
        }
        for (uint32_t k = 0; k < found.count && k < RESOLVER_ADDRESSES; k++, lead->open++)
            l->attempts[l->found++] = (struct attempt){.at = found.items[k], .address_index = i};
    }
}

// Messages may have arrived while this process was paused, so that time doesn't count as silence.
static uint64_t look(struct token_addresses *l)
{
    const uint64_t now_ms = links_clock_ms(), paused_ms = now_ms - l->looked_ms;
    l->looked_ms = now_ms;
    if (paused_ms < PAUSED_MS) return now_ms;
    l->since_ms += paused_ms;
    for (uint32_t i = 0; i < l->begun; i++) l->attempts[i].begun_ms += paused_ms;
    return now_ms;
}

static void wait_any(const struct join *j, const struct attempt *tries, uint32_t count)
{
    zmq_pollitem_t items[2 * TRIES_MAX + 1] = {{.fd = resolver_descriptor(j->resolver), .events = ZMQ_POLLIN}};
    int open = 1;
    for (uint32_t i = 0; i < count; i++) {
        if (!tries[i].socket) continue;
        items[open++] = (zmq_pollitem_t){.socket = tries[i].socket, .events = ZMQ_POLLIN};
        items[open++] = (zmq_pollitem_t){.socket = tries[i].monitor, .events = ZMQ_POLLIN};
    }
    if (zmq_poll(items, open, LOOK_MS) < 0) return;  // a signal: looked at again
    resolver_heard(j->resolver);
}

// Every address, the next one begun when an earlier one failed or has been silent for STAGGER_MS (as RFC 8305 does),
// until one brings a final answer. CORE_ERR_OK, or the error of the first address that had one.
static enum core_err try_addresses(struct join *j, struct token_addresses *l, bool *final)
{
    uint64_t next_ms = 0;
    enum core_err answer = CORE_ERR_UNREACHABLE;
    *l = (struct token_addresses){.count = j->order->token->addresses.count, .since_ms = links_clock_ms()};
    l->looked_ms = l->since_ms;
    while (!*final && l->over < l->count) {
        uint64_t now_ms = look(l);
        leads_follow(j, l, now_ms);
        if (l->begun < l->found && now_ms >= next_ms) {
            attempt_begin(j, &l->attempts[l->begun], l->begun, now_ms);
            l->begun++;
            next_ms = now_ms + STAGGER_MS;
        }
        for (uint32_t i = 0; i < l->begun && !*final; i++) {
            struct attempt *t = &l->attempts[i];
            const bool over = t->reported || t->over || attempt_over(j, t, now_ms, final);
            if (!t->reported && !*final && (over || now_ms >= t->begun_ms + PASS_MS)) try_pass(j, l, i);
            if (t->reported || !over) continue;
            attempt_end(j, l, t, *final);
            if (*final) answer = t->err;
            next_ms = now_ms;
        }
        if (!*final && l->over < l->count && (l->begun == l->found || now_ms < next_ms))
            wait_any(j, l->attempts, l->begun);
    }
    for (uint32_t i = 0; i < l->begun; i++) socket_close(l->attempts[i].socket, l->attempts[i].monitor);
    return *final || l->count == 0 ? answer : l->items[0].err;
}

enum core_err admission_join(const struct admission_order *order, struct admission_result *out)
{
    *out = (struct admission_result){0};
    if (!charter_name_valid(order->name)) {
        snprintf(out->why, sizeof out->why, "%s", why_of(CORE_ERR_MALFORMED));
        return CORE_ERR_USAGE;
    }
    struct identity_curve curve;
    struct join j = {.order = order, .out = out};
    uint8_t sponsor[IDENTITY_CURVE_SIZE];
    if (!order->stewards && identity_curve_public(&order->token->sponsor, sponsor)) return CORE_ERR_MALFORMED;
    if (identity_curve_pair(order->key, &curve)) return CORE_ERR_MALFORMED;
    // libzmq's own timeouts are longer than ours, which can report the reason.
    j.sockets = (struct socket_options){.curve = &curve,
                                        .handshake_ms = order->timeout_ms + GRACE_MS,
                                        .connect_ms = order->timeout_ms + GRACE_MS,
                                        .linger_ms = 0};
    struct token_addresses *leads = malloc(sizeof *leads);
    enum core_err err = leads ? resolver_open(&j.resolver, order->lookup, order->lookup_context) : CORE_ERR_NO_MEMORY;
    j.context = err ? NULL : zmq_ctx_new();
    if (!err && !j.context) err = CORE_ERR_NO_MEMORY;
    bool final = false;
    if (!err) {
        err = try_addresses(&j, leads, &final);
        if (err && !final)
            snprintf(out->why, sizeof out->why, "none of the sponsor's %u addresses answered",
                     order->token->addresses.count);
    }
    if (j.context) zmq_ctx_term(j.context);
    resolver_close(j.resolver);
    relay_close(j.relay);
    free(leads);
    identity_forget(&curve, sizeof curve);
    return err;
}
