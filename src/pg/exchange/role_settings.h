/*
 * role_settings.h
 *	  Keeps per-role and per-database settings from affecting the sessions of peers.
 */
#ifndef RP_EXCHANGE_ROLE_SETTINGS_H
#define RP_EXCHANGE_ROLE_SETTINGS_H

#include "postgres.h"

#include "support/utility_call.h"

struct Port;

/*
 * Restore the priorities of the settings that rp_role_settings_hold() has raised, so that the
 * session follows configuration reloads again. Call this for each message from a peer. Only the
 * first call has an effect.
 */
void rp_role_settings_release(void);

/*
 * If the client is a peer, keep per-role and per-database settings from taking effect in its
 * session. This raises the priority of the current values. Call this right after authentication,
 * whose result is `status`.
 */
void rp_role_settings_hold(struct Port *port, int status);

/* Refuse that the role for peers changes its own password. A step of our ProcessUtility hook. */
void rp_role_settings_utility(RpUtilityCall *call);

#endif /* RP_EXCHANGE_ROLE_SETTINGS_H */
