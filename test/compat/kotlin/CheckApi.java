import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;
import kotlinx.validation.api.KotlinSignaturesLoadingKt;

/**
 * Fails if the second jar breaks the binary API of the first. It reads them with Kotlin's binary compatibility
 * validator, because tools for Java take internal declarations for public ones.
 */
final class CheckApi {
    public static void main(String[] jars) throws IOException {
        Set<String> old = declarations(jars[0]), now = declarations(jars[1]), problems = new TreeSet<>();
        if (old.size() < 500) problems.add("found " + old.size() + " released declarations, want at least 500");
        for (String was : old) {
            if (!now.contains(was)) problems.add("removed or changed: " + was);
        }
        for (String is : now) {
            if (is.contains(" abstract fun ") && !old.contains(is) && old.contains(is.split(": ")[0])) {
                problems.add("new abstract method: " + is);
            }
        }
        System.out.println("compared " + old.size() + " released declarations");
        problems.forEach(System.err::println);
        System.exit(problems.isEmpty() ? 0 : 1);
    }

    /** Returns a line for each public class, supertype and member, without the generated protocol classes. */
    private static Set<String> declarations(String path) throws IOException {
        StringBuilder dump = new StringBuilder();
        try (JarFile jar = new JarFile(path)) {
            var all = KotlinSignaturesLoadingKt.loadApiFromJvmClasses(jar, name -> true);
            KotlinSignaturesLoadingKt.dump(KotlinSignaturesLoadingKt.filterOutNonPublic(all, List.of("starling.v1"), List.of()), dump);
        }
        Set<String> found = new TreeSet<>();
        String owner = "";
        // An overload that is kept with DeprecationLevel.HIDDEN becomes synthetic, and still links.
        for (String line : dump.toString().replace(" synthetic ", " ").split("\n")) {
            if (line.endsWith(" {")) {
                String[] names = line.split(" : |, | \\{");
                owner = names[0];
                found.add(owner);
                for (int i = 1; i < names.length; i++) found.add(owner + ": extends " + names[i]);
            } else if (line.startsWith("\t")) {
                found.add(owner + ": " + line.strip());
            }
        }
        return found;
    }
}
