# The headers of the server name no kind of statement, object, constraint or column that our code has not considered.
#
# Most of our code looks for a few kinds, and lets all others pass. So if this test names a new one, read the files
# beside its list, let them handle or refuse it, and only then add it here. A new subcommand of ALTER TABLE breaks the
# build instead: see rp_part_demand().
use strict;
use warnings;

use PostgreSQL::Test::Utils qw(slurp_file run_command);
use Test::More;

my ($headers) = run_command([ $ENV{PG_CONFIG} // 'pg_config', '--includedir-server' ]);
my $trees = without_comments("$headers/nodes/parsenodes.h");
my ($kind_of_command) = without_comments('src/pg/schema/command.c') =~ /^rp_command_kind\((.*?)^\}/ms;

sub without_comments
{
	my ($file) = @_;
	return slurp_file($file) =~ s{/\*.*?\*/}{}gsr;
}

# Return the names of the fields of a parse node, or nothing if the server lacks it.
sub fields_of
{
	my ($node) = @_;
	my ($body) = $trees =~ /^typedef struct $node\s*\{(.*?)^\}/ms or return;

	return $body =~ s/pg_node_attr\(.*?\)+//gr =~ /(\w+)\s*;/g;
}

# Return the names, after their prefix, that a catalog has for its letters.
sub letters_of
{
	my ($catalog, $prefix) = @_;
	return without_comments("$headers/catalog/$catalog.h") =~ /^#define\s+${prefix}_(\w+)\s+'/mg;
}

# Each row has a subject, the files that depend on it, what the server has, and what we know.
my @LISTS = (
	[ 'statements', 'schema/command.c, utility_steps.c, join/rewind', [ $trees =~ /^typedef struct (\w+)Stmt\b/mg ],
		[ $kind_of_command =~ /\bT_(\w+)Stmt\b/g,
			# of roles and of the own database
			qw(CreateRole AlterRole AlterRoleSet DropRole GrantRole AlterDatabaseSet),
			# of one server
			qw(AlterDatabase AlterDatabaseRefreshColl Createdb Dropdb AlterSystem CheckPoint Cluster Repack Reindex Vacuum
			  CreateTableSpace DropTableSpace AlterTableSpaceOptions AlterTableMoveAll CreatePublication AlterPublication
			  CreateSubscription AlterSubscription DropSubscription),
			# that read or write rows, or run other statements
			qw(Select Insert Update Delete Merge Copy Truncate Call Do Execute Explain),
			# of one session
			qw(ClosePortal ConstraintsSet Deallocate DeclareCursor Discard Fetch Listen Load Lock Notify Prepare Transaction
			  Unlisten VariableSet VariableShow Wait),
			# parts of other statements
			qw(PLAssign Raw ReplicaIdentity Return SetOperation) ] ],
	[ 'kinds of queries', 'guard, placement, leader', [ without_comments("$headers/nodes/nodes.h") =~ /^\tCMD_(\w+)/mg ],
		[qw(UNKNOWN SELECT UPDATE INSERT DELETE MERGE UTILITY NOTHING)] ],
	[ 'types of objects', 'schema/command.c, schema/facts/objects.c', [ $trees =~ /^\tOBJECT_(\w+)/mg ],
		[qw(ACCESS_METHOD AGGREGATE AMOP AMPROC ATTRIBUTE CAST COLLATION COLUMN CONVERSION DATABASE DEFACL DEFAULT DOMAIN
		  DOMCONSTRAINT EVENT_TRIGGER EXTENSION FDW FOREIGN_SERVER FOREIGN_TABLE FUNCTION INDEX LANGUAGE LARGEOBJECT MATVIEW
		  OPCLASS OPERATOR OPFAMILY PARAMETER_ACL POLICY PROCEDURE PUBLICATION PUBLICATION_EXCLUDED_REL PUBLICATION_NAMESPACE
		  PUBLICATION_REL ROLE ROUTINE RULE SCHEMA SEQUENCE STATISTIC_EXT SUBSCRIPTION TABCONSTRAINT TABLE TABLESPACE TRANSFORM
		  TRIGGER TSCONFIGURATION TSDICTIONARY TSPARSER TSTEMPLATE TYPE USER_MAPPING VIEW)] ],
	[ 'kinds of relations', 'each use of RELKIND_', [ letters_of('pg_class', 'RELKIND') ],
		[qw(RELATION INDEX SEQUENCE TOASTVALUE VIEW MATVIEW COMPOSITE_TYPE FOREIGN_TABLE PARTITIONED_TABLE PARTITIONED_INDEX)] ],
	[ 'kinds of generated columns', 'each use of attgenerated or attidentity', [ letters_of('pg_attribute', 'ATTRIBUTE') ],
		[qw(GENERATED_STORED GENERATED_VIRTUAL IDENTITY_ALWAYS IDENTITY_BY_DEFAULT)] ],
	[ 'kinds of stored constraints', 'each use of contype', [ letters_of('pg_constraint', 'CONSTRAINT') ],
		[qw(CHECK FOREIGN NOTNULL PRIMARY UNIQUE TRIGGER EXCLUSION)] ],
	[ 'kinds of constraints in commands', 'each use of CONSTR_', [ $trees =~ /^\tCONSTR_(\w+)/mg ],
		[qw(NULL NOTNULL DEFAULT IDENTITY GENERATED CHECK PRIMARY UNIQUE EXCLUSION FOREIGN ATTR_DEFERRABLE ATTR_NOT_DEFERRABLE
		  ATTR_DEFERRED ATTR_IMMEDIATE ATTR_ENFORCED ATTR_NOT_ENFORCED)] ],
	[ 'clauses of constraints', 'server/compat_constraints.h, schema/late_rows, sql/fk_violations.c',
		[ fields_of('Constraint'), fields_of('ATAlterConstraint') ],
		[qw(type conname contype location deferrable initdeferred initially_valid skip_validation is_enforced is_no_inherit
		  inhcount raw_expr cooked_expr generated_when generated_kind keys including nulls_not_distinct without_overlaps
		  exclusions options indexname indexspace reset_default_tblspc access_method where_clause pktable fk_attrs pk_attrs
		  fk_with_period pk_with_period fk_matchtype fk_upd_action fk_del_action fk_del_set_cols old_conpfeqop old_pktable_oid
		  alterDeferrability alterEnforceability alterInheritability noinherit)] ],
	[ 'clauses of columns', 'schema/late_rows, placement/absent.c, join/schema/column_order.c', [ fields_of('ColumnDef') ],
		[qw(type colname typeName location compression inhcount is_local is_not_null is_from_type storage storage_name
		  raw_default cooked_default identity identitySequence generated collClause collOid constraints fdwoptions)] ],
	# PostgreSQL 19 has names for them
	$trees !~ /\bAlterDomainType\b/ ? ()
	: [ 'subcommands of ALTER DOMAIN', 'schema/late_rows/domain_rows.c', [ $trees =~ /^\tAD_(\w+)/mg ],
		[qw(AlterDefault DropNotNull SetNotNull AddConstraint DropConstraint ValidateConstraint)] ]);

foreach (@LISTS)
{
	my ($subject, $files, $there, $known) = @$_;
	my %is_known = map { $_ => 1 } @$known;

	ok(scalar @$there, "the headers have $subject");
	is(join(' ', grep { !$is_known{$_} } @$there), '', "we know all $subject") or diag("Read $files.");
}

done_testing();
