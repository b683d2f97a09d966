/*
 * check_password.h
 *	  The health worker tries whether the password for peers still opens a new connection.
 */
#ifndef RP_HEALTH_CHECK_PASSWORD_H
#define RP_HEALTH_CHECK_PASSWORD_H

#include "postgres.h"

#include "health/found.h"

/* Connect to one member, if that is due. Returns true if further ones are due. */
bool rp_password_watch(RpNode *node, const RpNodeView *view);

/* Add a finding if the member in `slot` has a link, but has refused the password. */
void rp_password_find(RpHealthRun *run, int slot);

/* Return the hint for an error of a link if that is a refused password, and otherwise NULL. */
const char *rp_password_hint(const char *link_error);

#endif /* RP_HEALTH_CHECK_PASSWORD_H */
