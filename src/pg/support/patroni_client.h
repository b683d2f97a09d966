/*
 * patroni_client.h
 *	  Recognizes the sessions of Patroni.
 */
#ifndef RP_SUPPORT_PATRONI_CLIENT_H
#define RP_SUPPORT_PATRONI_CLIENT_H

#include "postgres.h"

#include "utils/guc.h"

/* Return whether the client calls itself Patroni. Any client can, so this must give no right. */
static inline bool
rp_client_is_patroni(void)
{
	return application_name != NULL && strstr(application_name, "Patroni") != NULL;
}

#endif /* RP_SUPPORT_PATRONI_CLIENT_H */
