# Replp2p::History: reads a folder of SQL migrations, in the layouts of the usual tools.
#
#   numbered files, as for Flyway        also with the markers of goose, dbmate or sql-migrate
#   pairs of files, "up" and "down"      golang-migrate, sqlx
#   a folder for each migration          Diesel, Prisma
#
# A migration consists of steps. A step is a transaction, or one statement outside of a transaction block.
package Replp2p::History;

use strict;
use warnings;

use File::Find;
use PostgreSQL::Test::Utils qw(slurp_file);

my $NO_MIGRATION = qr{^superuser\.sql$|(?:^|[/.])(?:down|undo)\.sql$|(?:^|/)U[\d._]+__};
my $MARKER = qr/^--\h*(?:\+goose\h+|\+migrate\h+|migrate:)/mi;
my $NO_TRANSACTION = qr/^--.*\b(?:(?:no|disable)[ _-]?transaction|transaction:false)\s*$/mi;

my $COMMENT = qr{--[^\n]*|(?<block>/\*(?:[^/*]++|(?&block)|(?!\*/).)*+\*/)}s;
my $QUOTED = qr/[Ee]'(?:[^'\\]++|\\.|'')*+'|'[^']*'|"[^"]*"|(?<tag>\$(?:[^\W\d]\w*)?\$).*?\k<tag>/s;

my $WRITE = qr/INSERT\s+INTO|UPDATE|DELETE\s+FROM|MERGE\s+INTO|COPY|LOCK|FOR\s+(?:KEY\s+)?SHARE/i;
my $SCHEMA_CHANGE = qr/CREATE(?!\s+TEMP)|ALTER|DROP(?<!COMMIT DROP)|COMMENT\s+ON|GRANT|REVOKE/i;

# Return the migrations in their order: { name, steps => [{ statements, is_block }] }. A statement is { sql, place }.
sub migrations
{
	my ($folder) = @_;
	my @names;

	find({ no_chdir => 1, wanted => sub { push @names, substr($_, length "$folder/") if -f && /\.sql(?:\.postgres)?$/ } }, $folder);
	return map { { name => $_, steps => [ _steps($_, slurp_file("$folder/$_")) ] } }
	  sort { _sort_key($a) cmp _sort_key($b) } grep { !/$NO_MIGRATION/ } @names;
}

# Return whether a migration writes or locks rows before its first schema change, if it has one. The
# text decides, with that of DO blocks. A write by a function is not seen.
sub writes_first
{
	my ($migration) = @_;
	my $text = join "\n", map { $_->{sql} } map { @{ $_->{statements} } } @{ $migration->{steps} };

	$text =~ s/$COMMENT|'[^']*'|"[^"]*"/ /g;
	return $text =~ /\b(?:($WRITE)|$SCHEMA_CHANGE)\b/ && defined $1;
}

sub _sort_key
{
	my ($key) = @_;

	$key =~ s/\b(\d{4})-(\d\d)-(\d\d)-(\d{6})/$1$2$3$4/;    # Diesel has both forms
	$key =~ s/\b(20\d{6,11})(?=_)/substr("${1}999999", 0, 14)/e;    # a time that was cut short
	$key =~ s/\bR__/~/;                                     # Flyway runs these last
	$key =~ s/__/ /;                                        # V1__a is before V1_1__b
	return $key =~ s/(\d+)/sprintf('%030s', $1)/ger;
}

# A file is one transaction, unless it has a marker, or begins and ends transactions itself.
sub _steps
{
	my ($name, $text) = @_;
	my ($has_begun, $open, @steps);

	$text =~ s/^\xEF\xBB\xBF//;
	$text =~ s/(${MARKER}down\b.*?)(?=${MARKER}up\b|\z)/$1 =~ tr{\n}{}cdr/sie;

	my $is_marked = $text =~ $NO_TRANSACTION;
	foreach my $statement (_statements($name, $text))
	{
		if ($statement->{sql} =~ /^(?:(BEGIN|START)|COMMIT|END)\b/i)
		{
			($has_begun, $open) = ($1, undef);
			next;
		}
		push @steps, $open = { is_block => $has_begun || !$is_marked } unless $open && $open->{is_block};
		push @{ $open->{statements} }, $statement;
	}
	return @steps;
}

# Split a text as psql does. Commands of psql itself, such as those that pg_dump writes, are left out.
sub _statements
{
	my ($name, $text) = @_;
	my @statements;

	until ($text =~ /\G\z/gc)
	{
		next if $text =~ /\G(?:[\s;]+|\\.*|$COMMENT)/gc;
		my ($start, $depth) = (pos($text) // 0, 0);

		while ($text =~ /\G($COMMENT|$QUOTED|BEGIN\s+ATOMIC\b|\w[\w\$]*|\s+|.)/gci)
		{
			my $token = uc $1;

			$depth++ if $token =~ /^(?:\(|CASE|BEGIN\s+ATOMIC)$/;
			$depth-- if $depth > 0 && ($token eq ')' || $token eq 'END');
			last if $token eq ';' && $depth == 0;
		}
		my $sql = substr($text, $start, pos($text) - $start);

		$sql .= $1 if $sql =~ /^COPY\b.*\bFROM\s+STDIN\b/si && $text =~ /\G(.*?^\\\.\r?\n)/gcsm;
		push @statements, { sql => $sql, place => "$name:" . (1 + substr($text, 0, $start) =~ tr/\n//) };
	}
	return @statements;
}

1;
