/*
 * check_password.c
 *	  The health worker tries whether the password for peers still opens a new connection.
 *
 * Links outlive a change of the password. If the change is incomplete, that would show only after
 * the next restart. So the worker connects to each member once a minute, and at once if the
 * password file has changed. It leaves out members without a link: they have a finding already,
 * and the attempt could take long. A server that has had no password file makes no attempts.
 */
#include "postgres.h"

#include "health/check_password.h"
#include "health/kinds.h"
#include "link/dsn.h"
#include "link/password_file.h"
#include "node/subjects/health_state.h"
#include "support/monotonic.h"

#define INTERVAL_US USECS_PER_MINUTE
#define RETRY_US (5 * USECS_PER_SEC) /* after a refusal */

bool
rp_password_watch(RpNode *node, const RpNodeView *view)
{
	static int64 due_us[RP_MAX_MEMBERS];
	static uint64 known_version = 0;
	static bool has_had_file = false;
	uint64 version = rp_password_file_version();
	int first = -1;
	int due = 0;
	bool is_refused;

	has_had_file |= version != 0;
	if (version != known_version)
		memset(due_us, 0, sizeof(due_us));
	known_version = version;
	for (int slot = 0; has_had_file && slot < view->nmembers; slot++)
	{
		if (!rp_is_peer(view, slot) || !view->members[slot].contact.connected ||
			view->members[slot].m.linkage != RP_LINKAGE_DIRECT || due_us[slot] > view->now_us)
			continue;
		if (due++ == 0 || due_us[slot] < due_us[first])
			first = slot;
	}
	if (due == 0)
		return false;
	is_refused = rp_dsn_refuses_password(view->members[first].m.dsn);
	due_us[first] = rp_monotonic_us() + (is_refused ? RETRY_US : INTERVAL_US);
	node->health->refuses_password[first] = is_refused;
	return due > 1;
}

void
rp_password_find(RpHealthRun *run, int slot)
{
	const RpMemberView *member = &run->view->members[slot];

	if (member->contact.connected && run->node->health->refuses_password[slot])
		rp_found(run, P2P_FOUND_PASSWORD_REFUSED, (RpFacts) {.a = member->m.name});
}

const char *
rp_password_hint(const char *link_error)
{
	if (link_error == NULL || strstr(link_error, RP_WRONG_PASSWORD_TEXT) == NULL)
		return NULL;
	return rp_kind(P2P_FOUND_PASSWORD_REFUSED)->hint;
}
