// The owner of a connection, on loopback.
#include "node/look/socket_owner.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "unit_test.h"

// Returns the accepted end of a connection from `client`, which is a socket of that family.
static int connect_to_loopback(int family, int *client)
{
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_false(bind(listener, (struct sockaddr *)&v4, sizeof v4) || listen(listener, 1));
    assert_false(getsockname(listener, (struct sockaddr *)&v4, &(socklen_t){sizeof v4}));
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    assert_int_equal(inet_pton(AF_INET6, "::ffff:127.0.0.1", &v6.sin6_addr), 1);
    *client = socket(family, SOCK_STREAM, 0);
    if (family == AF_INET)
        assert_false(connect(*client, (struct sockaddr *)&v4, sizeof v4));
    else
        assert_false(connect(*client, (struct sockaddr *)&v6, sizeof v6));
    const int accepted = accept(listener, NULL, NULL);
    close(listener);
    return accepted;
}

// The kernel shows a closed socket as root's, so root's job would admit anybody who closes in time.
static void a_closed_socket_has_no_owner(void **state)
{
    const int families[] = {AF_INET, AF_INET6}, count = access("/proc/net/tcp6", R_OK) ? 1 : 2;
    setenv("WSL_DISTRO_NAME", "Debian", 1);
    for (int i = 0; i < count; i++) {
        int client;
        uid_t user = (uid_t)-1;
        const int accepted = connect_to_loopback(families[i], &client);
        assert_int_equal(socket_owner_find(accepted, &user), SOCKET_OWNER_FOUND);
        assert_int_equal(user, geteuid());
        assert_true(socket_owner_is_own(accepted));
        close(client);
        assert_int_equal(socket_owner_find(accepted, &user), SOCKET_OWNER_GONE);
        assert_false(socket_owner_is_own(accepted));
        close(accepted);
    }
    unsetenv("WSL_DISTRO_NAME");
}

// No table of TCP has the other end of a datagram socket, just as none has a browser behind WSL's relay.
static void an_unlisted_socket_counts_only_in_wsl(void **state)
{
    const struct sockaddr_in to = {AF_INET, htons(9), {htonl(INADDR_LOOPBACK)}, {0}};
    const int own = socket(AF_INET, SOCK_DGRAM, 0);
    assert_false(connect(own, (const struct sockaddr *)&to, sizeof to));
    assert_int_equal(socket_owner_find(own, &(uid_t){0}), SOCKET_OWNER_UNLISTED);
    assert_false(socket_owner_is_own(own));
    setenv("WSL_DISTRO_NAME", "Debian", 1);
    assert_true(socket_owner_is_own(own));
    unsetenv("WSL_DISTRO_NAME");
    close(own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_closed_socket_has_no_owner),
        cmocka_unit_test(an_unlisted_socket_counts_only_in_wsl),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
