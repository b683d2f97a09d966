// Prints the port of the server that the driver chooses for each URL, or "none".
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;

public class Port {
	public static void main(String[] urls) {
		for (String url : urls) {
			try (Connection connection = DriverManager.getConnection(url)) {
				ResultSet port = connection.createStatement().executeQuery("SHOW port");

				port.next();
				System.out.println(port.getString(1));
			} catch (SQLException error) {
				System.err.println(error);
				System.out.println("none");
			}
		}
	}
}
