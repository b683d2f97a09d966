/*
 * maintenance.c
 *	  Whether an operator has taken this node out of service.
 *
 * An empty file in the folder of the database records that, so it holds from the first moment after
 * a restart. RpNode.service caches the answer.
 */
#include "postgres.h"

#include "node/status/events.h"
#include "node/status/maintenance.h"
#include "support/small_file.h"

#define MAINTENANCE_FILE "maintenance"

enum
{
	NOT_READ = 0,
	IN_SERVICE,
	IN_MAINTENANCE
};

bool
rp_is_in_maintenance(RpNode *node)
{
	uint32 service = pg_atomic_read_u32(&node->service);
	char byte;

	if (service == NOT_READ)
		(void) pg_atomic_compare_exchange_u32(&node->service, &service,
											  rp_file_read(node->dboid, MAINTENANCE_FILE, &byte,
														   1) >= 0
												  ? IN_MAINTENANCE
												  : IN_SERVICE);
	return pg_atomic_read_u32(&node->service) == IN_MAINTENANCE;
}

void
rp_maintenance_set(RpNode *node, bool enabled)
{
	bool was_enabled = rp_is_in_maintenance(node);

	if (enabled)
		rp_file_write(node->dboid, MAINTENANCE_FILE, "", 0);
	else
		rp_file_remove(node->dboid, MAINTENANCE_FILE);
	pg_atomic_write_u32(&node->service, enabled ? IN_MAINTENANCE : IN_SERVICE);
	if (enabled != was_enabled)
		rp_event_report(node, (RpEvent) {RP_EVENT_MAINTENANCE}, "node \"%s\" is %s",
						rp_member_name(node, RP_SELF),
						enabled ? "out of service for maintenance" : "in service again");
}
