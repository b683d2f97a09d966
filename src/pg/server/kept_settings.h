/*
 * kept_settings.h
 *	  Rolls back a subtransaction, but keeps what it has set.
 */
#ifndef RP_SERVER_KEPT_SETTINGS_H
#define RP_SERVER_KEPT_SETTINGS_H

#include "postgres.h"

/*
 * Like RollbackAndReleaseCurrentSubTransaction(), but the settings are as
 * after a commit of the subtransaction. All functions that it has called must have returned.
 */
void rp_rollback_keeping_settings(void);

#endif /* RP_SERVER_KEPT_SETTINGS_H */
