/*
 * role_settings.h
 *	  Keeps per-role and per-database settings from affecting the sessions of peers.
 */
#ifndef RP_EXCHANGE_ROLE_SETTINGS_H
#define RP_EXCHANGE_ROLE_SETTINGS_H

#include "postgres.h"

struct Port;

/* Let the session follow the server's configuration again. Call this for each message. */
void rp_role_settings_release(void);

/*
 * After authentication: if the client is a peer, keep the settings of its role from taking effect.
 */
void rp_role_settings_hold(struct Port *port, int status);

#endif /* RP_EXCHANGE_ROLE_SETTINGS_H */
