/*
 * client_defaults.h
 *	  The settings that the configuration of the server gives to a new client.
 */
#ifndef RP_NODE_WORKERS_CLIENT_DEFAULTS_H
#define RP_NODE_WORKERS_CLIENT_DEFAULTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Show the settings of this process to all others. The launcher calls this after each reload. */
void rp_client_defaults_publish(void);
/* Return these settings, as C strings of the form name=value. */
List *rp_client_defaults(void);

#endif /* RP_NODE_WORKERS_CLIENT_DEFAULTS_H */
