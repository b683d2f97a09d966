/*
 * utility_steps.c
 *	  What the subjects do around a utility statement, and in which order.
 *
 * A statement runs through steps, each inside the one before it (support/utility_call.h).
 * rp_steps_list() names the steps that all statements have. It leaves three places for the steps of
 * the statement's type, which are in a row of steps_by_type.
 *
 * For example, ALTER TABLE orders ADD COLUMN status text DEFAULT 'new' runs through:
 *
 *	  common steps		may delay the client, or end its session
 *	  outer steps		check what the command means for a placed or a restored table
 *	  common steps		refuse the command if code that runs for another node has issued it
 *	  middle steps		still run without the schema lock
 *	  publish			rp_publish_utility() takes the schema lock
 *	  inner steps		may change the statement for this node only
 *	  execute			the server adds the column
 *
 * Then the steps return in the opposite order. On that way back, rp_publish_utility() writes the
 * command to the schema log.
 *
 * The server also calls the hook for the parts of a command, such as the index of CREATE TABLE or
 * the tables of CREATE SCHEMA. Each part has the steps of its own type. It does not call the hook
 * for the command in EXPLAIN ANALYZE.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "feeds/alterations.h"
#include "feeds/guard.h"
#include "guard/delay.h"
#include "guard/repack.h"
#include "guard/rewrite.h"
#include "guard/row_loads.h"
#include "guard/subscriptions.h"
#include "guard/uninstall.h"
#include "guard/writes.h"
#include "join/schema/guard.h"
#include "leader/ids.h"
#include "leader/statement.h"
#include "leader/writable.h"
#include "node/lifecycle/drops.h"
#include "placement/absent.h"
#include "placement/placement_sql.h"
#include "placement/restored.h"
#include "placement/statement.h"
#include "query/pinned_name.h"
#include "schema/roles/one_server.h"
#include "schema/run/script_settings.h"
#include "schema/send/key_index.h"
#include "schema/send/publish.h"
#include "schema/send/undeclared.h"
#include "sequences/commands.h"
#include "server/compat_statements.h"
#include "sql/notify.h"
#include "utility_steps.h"
#include "wal/local_deletes.h"

/* The steps that only one type of statement has. Each list begins with its outermost step. */
typedef struct TypeSteps
{
	NodeTag type;
	bool (*only_if)(const Node *statement); /* NULL: all statements of the type */
	/* These begin before the schema lock is taken, and end when all other steps have finished. */
	RpUtilityStep outer[RP_MAX_STEPS_IN_PLACE];
	/* These begin before the schema lock is taken, too, but end before sequences are adapted. */
	RpUtilityStep middle[RP_MAX_STEPS_IN_PLACE];
	/*
	 * A schema change has the schema lock here, and other nodes do not get what these change in the
	 * statement. A step that stops the workers is the last one, because no step that can refuse the
	 * statement or wait for them may follow.
	 */
	RpUtilityStep inner[RP_MAX_STEPS_IN_PLACE];
} TypeSteps;

static bool
is_copy_from(const Node *statement)
{
	return ((const CopyStmt *) statement)->is_from;
}

/* The first row that matches counts. A type without a row has only the common steps. */
/* clang-format off */
static const TypeSteps steps_by_type[] = {
	/* Rows. The names are qualified first, so that all steps check what the server will write. */
	{T_CopyStmt, is_copy_from,
		.outer = {rp_targets_qualify_utility, rp_shell_copy_from_utility},
		.middle = {rp_write_guard_copy_utility},
		.inner = {rp_row_loads_utility}},
	{T_CopyStmt,
		.outer = {rp_shell_copy_to_utility}},
	{T_TruncateStmt,
		.outer = {rp_targets_qualify_utility, rp_shell_truncate_utility},
		.middle = {rp_write_guard_truncate_utility, rp_feed_truncate_utility},
		.inner = {rp_join_guard_truncate_utility, rp_deletes_truncate_utility}},

	/* Tables, and what belongs to them */
	{T_CreateStmt,
		.outer = {rp_writable_utility, rp_placement_guard_utility, rp_shell_rows_utility},
		.middle = {rp_repack_table_utility}},
	{T_CreateTableAsStmt,
		.middle = {rp_repack_table_utility}},
	{T_AlterTableStmt,
		/* a restored table gets its handler after its key was checked and sent */
		.outer = {rp_writable_utility, rp_restored_key_utility, rp_placement_guard_utility,
				  rp_shell_rows_utility},
		.middle = {rp_sequences_logged_utility},
		.inner = {rp_feed_filters_utility, rp_key_index_utility}},
	{T_AlterEnumStmt,
		.inner = {rp_feed_filters_utility}},
	{T_AlterObjectSchemaStmt,
		.inner = {rp_feed_names_utility}},
	{T_IndexStmt,
		.outer = {rp_placement_guard_utility, rp_shell_rows_utility}},
	{T_CreateTrigStmt,
		.outer = {rp_placement_guard_utility},
		.middle = {rp_repack_trigger_utility},
		.inner = {rp_trigger_guard_utility}},
	{T_SecLabelStmt,
		/* a restored label goes no further, so it is not sent */
		.outer = {rp_writable_utility, rp_restored_label_utility}},
	{T_AlterDomainStmt,
		.outer = {rp_shell_rows_utility}},
	{T_AlterSeqStmt,
		/* locks the sequence, so the schema lock must be held already */
		.inner = {rp_sequences_alter_utility}},
	{T_CreatePublicationStmt,
		.outer = {rp_publication_create_utility, rp_shell_publication_utility}},
	{T_AlterPublicationStmt,
		.outer = {rp_shell_publication_utility}},
	{T_CreateSubscriptionStmt,
		.outer = {rp_subscription_create_utility}},
	{T_AlterSubscriptionStmt,
		.outer = {rp_subscription_alter_utility}},

	/* Commands that can drop or update our extension */
	{T_DropStmt,
		.outer = {rp_uninstall_utility},
		.inner = {rp_drops_extension_utility, rp_uninstall_read_utility}},
	{T_DropOwnedStmt,
		.outer = {rp_uninstall_utility},
		.inner = {rp_drops_extension_utility, rp_uninstall_read_utility}},
	{T_AlterExtensionStmt,
		.inner = {rp_extension_update_utility}},

	/* Commands that can need a database without sessions */
	{T_CreatedbStmt,
		.outer = {rp_one_server_database_utility},
		.inner = {rp_drops_database_utility}},
	{T_AlterDatabaseStmt,
		.outer = {rp_one_server_database_utility},
		.inner = {rp_drops_database_utility}},
	{T_RenameStmt,
		.outer = {rp_one_server_database_utility},
		.inner = {rp_feed_filters_utility, rp_feed_names_utility, rp_drops_database_utility}},
	{T_DropdbStmt,
		.outer = {rp_one_server_database_utility},
		.inner = {rp_drops_database_utility}},

	/* Other commands that can change a database */
	{T_AlterDatabaseSetStmt,
		.outer = {rp_one_server_database_utility}},
	{T_AlterOwnerStmt,
		.outer = {rp_one_server_database_utility}},
	{T_GrantStmt,
		.outer = {rp_one_server_database_utility}},

	/* Maintenance and sessions */
	{T_VacuumStmt,
		.outer = {rp_shell_vacuum_utility}},
	{RP_T_REPACK_STMT,
		.inner = {rp_rewrite_guard_utility}},
	{T_ListenStmt,
		.outer = {rp_leader_listen_utility}},
	{T_NotifyStmt,
		.inner = {rp_notify_utility}},
};
/* clang-format on */

static const TypeSteps *
type_steps_find(const Node *statement)
{
	static const TypeSteps none = {T_Invalid};

	for (size_t i = 0; i < lengthof(steps_by_type); i++)
	{
		const TypeSteps *row = &steps_by_type[i];

		if (row->type == nodeTag(statement) && (row->only_if == NULL || row->only_if(statement)))
			return row;
	}
	return &none;
}

/* Copy one list of a row to `next`, and return the position after it. */
static RpUtilityStep *
steps_append(RpUtilityStep *next, const RpUtilityStep *list)
{
	for (int i = 0; i < RP_MAX_STEPS_IN_PLACE && list[i] != NULL; i++)
		*next++ = list[i];
	return next;
}

/*
 * A common step that acts on schema changes asks rp_command_kind(), so that their types are listed
 * in one place only.
 */
void
rp_steps_list(const Node *statement, RpUtilityStep execute, RpUtilityStep steps[RP_MAX_STEPS])
{
	const TypeSteps *own = type_steps_find(statement);
	RpUtilityStep *next = steps;

	/* these may sleep, so they precede all checks and locks */
	*next++ = rp_delay_utility;
	*next++ = rp_ids_utility;
	/* may end the session */
	*next++ = rp_leader_utility;
	next = steps_append(next, own->outer);
	/* adapts sequences after the command was sent, because other nodes have other values */
	*next++ = rp_sequences_utility;
	/* refuses a statement before it can take the schema lock */
	*next++ = rp_write_guard_utility;
	next = steps_append(next, own->middle);
	/* takes the schema lock, and sends the statement as the client wrote it */
	*next++ = rp_publish_utility;
	*next++ = rp_join_guard_utility;
	/* acts only in workers, around the script of an extension and for each command in it */
	*next++ = rp_script_settings_utility;
	next = steps_append(next, own->inner);
	*next++ = rp_undeclared_utility;
	*next++ = execute;
	Assert(next - steps <= RP_MAX_STEPS);
}
