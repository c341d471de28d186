import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.jar.JarFile;
import kotlin.metadata.Attributes;
import kotlin.metadata.KmClass;
import kotlin.metadata.KmClassifier;
import kotlin.metadata.KmDeclarationContainer;
import kotlin.metadata.KmType;
import kotlin.metadata.KmValueParameter;
import kotlin.metadata.Modality;
import kotlin.metadata.Visibility;
import kotlin.metadata.jvm.JvmMetadataUtil;
import kotlin.metadata.jvm.KotlinClassMetadata;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.tree.ClassNode;

/**
 * Lists the public Kotlin declarations of a jar for test/compat/sdkapi, without the generated protocol classes.
 * A line has a name, the type whose implementations must have it, and a signature, separated by tabs.
 */
final class ListApi {
    private static final String PACKAGE = "im/starling/";

    public static void main(String[] args) throws IOException {
        Map<String, KmClass> classes = new TreeMap<>();
        try (JarFile jar = new JarFile(args[0])) {
            for (var entry : jar.stream().filter(e -> e.getName().matches(PACKAGE + "(?!.*\\$serializer).*\\.class")).toList()) {
                switch (metadata(jar.getInputStream(entry).readAllBytes())) {
                    case KotlinClassMetadata.Class c -> classes.put(c.getKmClass().getName(), c.getKmClass());
                    case KotlinClassMetadata.FileFacade f -> listMembers("", f.getKmPackage());
                    case null, default -> {}
                }
            }
        }
        classes.values().stream().filter(c -> isPublic(c, classes)).forEach(ListApi::listClass);
    }

    /** Reads the annotation kotlin.Metadata, which has what the JVM's signatures lack: names, defaults and nullability. */
    private static KotlinClassMetadata metadata(byte[] classFile) {
        var node = new ClassNode();
        new ClassReader(classFile).accept(node, ClassReader.SKIP_CODE);
        if (node.visibleAnnotations == null) return null;
        for (var annotation : node.visibleAnnotations) {
            if (!annotation.desc.equals("Lkotlin/Metadata;")) continue;
            Map<Object, Object> values = new HashMap<>();
            for (int i = 0; i < annotation.values.size(); i += 2) values.put(annotation.values.get(i), annotation.values.get(i + 1));
            int[] version = ((List<?>) values.get("mv")).stream().mapToInt(n -> (Integer) n).toArray();
            return KotlinClassMetadata.readStrict(JvmMetadataUtil.Metadata(
                (Integer) values.get("k"), version, strings(values.get("d1")), strings(values.get("d2")), null, null, (Integer) values.get("xi")));
        }
        return null;
    }

    private static String[] strings(Object list) {
        return list instanceof List<?> items ? items.toArray(String[]::new) : null;
    }

    private static boolean isPublic(KmClass c, Map<String, KmClass> classes) {
        int dot = c.getName().lastIndexOf('.');
        return Attributes.getVisibility(c) == Visibility.PUBLIC && (dot < 0 || isPublic(classes.get(c.getName().substring(0, dot)), classes));
    }

    private static void listClass(KmClass c) {
        String name = c.getName().replace(PACKAGE, "");
        print(name, "", Attributes.getKind(c).name());
        c.getSupertypes().forEach(type -> print(name + " as " + spell(type), "", ""));
        c.getKmEnumEntries().forEach(entry -> print(name + "." + entry.getName(), "", ""));
        for (var constructor : c.getConstructors()) {
            if (Attributes.getVisibility(constructor) == Visibility.PUBLIC) print(name + ".init", "", spell(constructor.getValueParameters()));
        }
        listMembers(name, c);
    }

    private static void listMembers(String owner, KmDeclarationContainer members) {
        String prefix = owner.isEmpty() ? "" : owner + ".";
        for (var f : members.getFunctions()) {
            if (Attributes.getVisibility(f) != Visibility.PUBLIC) continue;
            print(prefix + f.getName(), Attributes.getModality(f) == Modality.ABSTRACT ? owner : "",
                (Attributes.isSuspend(f) ? "suspend fun " : "fun ") + spell(f.getReceiverParameterType())
                    + spell(f.getValueParameters()) + ": " + spell(f.getReturnType()));
        }
        for (var p : members.getProperties()) {
            if (Attributes.getVisibility(p) != Visibility.PUBLIC) continue;
            print(prefix + p.getName(), Attributes.getModality(p) == Modality.ABSTRACT ? owner : "",
                "val " + spell(p.getReceiverParameterType()) + ": " + spell(p.getReturnType()));
            if (p.getSetter() != null && Attributes.getVisibility(p.getSetter()) == Visibility.PUBLIC) print(prefix + p.getName() + " (setter)", "", "");
        }
    }

    /** Puts a trailing lambda after the parentheses, so that a new parameter may come before it. */
    private static String spell(List<KmValueParameter> parameters) {
        List<String> texts = new ArrayList<>();
        for (var p : parameters) texts.add(p.getName() + ": " + spell(p.getType()) + (Attributes.getDeclaresDefaultValue(p) ? " = ..." : ""));
        boolean lambda = !parameters.isEmpty() && spell(parameters.getLast().getType()).startsWith("kotlin/Function");
        String trailing = lambda ? " { " + texts.removeLast() + " }" : "";
        return "(" + String.join(", ", texts) + ")" + trailing;
    }

    private static String spell(KmType type) {
        if (type == null) return "";
        String name = type.getClassifier() instanceof KmClassifier.Class c ? c.getName().replace(PACKAGE, "") : "T";
        var arguments = type.getArguments().stream().map(a -> a.getType() == null ? "*" : spell(a.getType())).toList();
        return name + (arguments.isEmpty() ? "" : "<" + String.join(", ", arguments) + ">") + (Attributes.isNullable(type) ? "?" : "");
    }

    private static void print(String name, String requiredBy, String signature) {
        System.out.println(name + "\t" + requiredBy + "\t" + signature);
    }
}
